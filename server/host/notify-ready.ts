import { execFile } from "node:child_process";
import type { Logger } from "../ports/logger.ts";

/** How long to wait for the service manager to accept the notification. */
const NOTIFY_TIMEOUT_MS = 10_000;
/** How long systemd waits after each report of progress. It also covers loading the store afterwards. */
const START_EXTENSION_MS = 300_000;

/**
 * Notifies systemd that this process is ready, if the unit has `Type=notify` (sd_notify). Node has no Unix datagram
 * sockets, so the `systemd-notify` program sends the message. The unit therefore needs `NotifyAccess=all`.
 */
export async function notifyReady(logger: Logger): Promise<void> {
  if (!process.env["NOTIFY_SOCKET"]) return;
  const notified = notify("--ready");
  // Child processes that start later must not send notifications on behalf of this process.
  delete process.env["NOTIFY_SOCKET"];
  const failure = await notified;
  if (failure === null) logger.info("successfully notified init daemon");
  else {
    logger.error("failed to notify systemd for readiness; check that systemd-notify is on the PATH and succeeds", {
      error: failure.message.trim(),
    });
  }
}

/** Tells systemd that a long start is making progress, so that the unit's start timeout does not end it. */
export async function extendStartTimeout(logger: Logger): Promise<void> {
  if (!process.env["NOTIFY_SOCKET"]) return;
  const failure = await notify(`EXTEND_TIMEOUT_USEC=${String(START_EXTENSION_MS * 1000)}`);
  if (failure) logger.warn("failed to extend systemd's start timeout", { error: failure.message.trim() });
}

function notify(argument: string): Promise<Error | null> {
  const { NOTIFY_SOCKET, PATH } = process.env;
  return new Promise((resolve) => {
    execFile("systemd-notify", [argument], { env: { NOTIFY_SOCKET, PATH }, timeout: NOTIFY_TIMEOUT_MS }, resolve);
  });
}
