import { messageOf } from "../../lib/base/message-of.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { sendDatagram } from "./send-datagram.ts";

/** How long systemd waits after each report of progress. It also covers loading the store afterwards. */
const START_EXTENSION_MS = 300_000;

/** Notifies systemd that this process is ready, if the unit has `Type=notify` (sd_notify). */
export function notifyReady(logger: Logger): void {
  try {
    if (notify("READY=1")) logger.info("successfully notified init daemon");
  } catch (error) {
    logger.error("failed to notify systemd for readiness", { error: messageOf(error) });
  }
}

/** Tells systemd that a long start is making progress, so that the unit's start timeout does not end it. */
export function extendStartTimeout(logger: Logger): void {
  try {
    notify(`EXTEND_TIMEOUT_USEC=${String(START_EXTENSION_MS * 1000)}`);
  } catch (error) {
    logger.warn("failed to extend systemd's start timeout", { error: messageOf(error) });
  }
}

/** Returns false if no service manager listens. */
function notify(state: string): boolean {
  const path = process.env["NOTIFY_SOCKET"];
  if (path) sendDatagram(path, state);
  return Boolean(path);
}
