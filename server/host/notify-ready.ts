import { execFile } from "node:child_process";
import type { Logger } from "../ports/logger.ts";

/** How long to wait for the service manager to accept the notification. */
const NOTIFY_TIMEOUT_MS = 10_000;

/**
 * Notifies systemd that this process is ready, if the unit has `Type=notify` (sd_notify). Node has no Unix datagram
 * sockets, so the `systemd-notify` program sends the message. The unit therefore needs `NotifyAccess=all`.
 */
export async function notifyReady(logger: Logger): Promise<void> {
  const { NOTIFY_SOCKET, PATH } = process.env;
  if (!NOTIFY_SOCKET) return;
  // Child processes that start later must not send notifications on behalf of this process.
  delete process.env["NOTIFY_SOCKET"];
  const failure = await new Promise<Error | null>((resolve) => {
    const options = { env: { NOTIFY_SOCKET, PATH }, timeout: NOTIFY_TIMEOUT_MS };
    execFile("systemd-notify", ["--ready"], options, resolve);
  });
  if (failure === null) logger.info("successfully notified init daemon");
  else {
    logger.error("failed to notify systemd for readiness; check that systemd-notify is on the PATH and succeeds", {
      error: failure.message.trim(),
    });
  }
}
