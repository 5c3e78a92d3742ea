import { execFile } from "node:child_process";
import type { Logger } from "../ports/logger.ts";

/** How long the service manager may take to listen. */
const NOTIFY_TIMEOUT_MS = 10_000;

/**
 * Tells the service manager that this process serves, if it wants to know (`Type=notify` of a systemd unit; sd_notify). Node has
 * no datagram sockets in the file system, so systemd's own program sends the message: the unit needs `NotifyAccess=all`.
 */
export async function notifyReady(logger: Logger): Promise<void> {
  const { NOTIFY_SOCKET, PATH } = process.env;
  if (!NOTIFY_SOCKET) return;
  // What this process starts from now on must not speak for it.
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
