import type { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Logger } from "../../../lib/ports/logger.ts";

/** The maximum number of names that the warning lists. The limit applies to users and to roles separately. */
const MAX_NAMES = 20;

/** Logs a warning if a loaded store has user or role names that are not valid UTF-8. */
export function warnOfUnreadableNames({ auth }: StateMachine, logger: Logger): void {
  const { users, roles } = auth.unreadableNames;
  const count = users.length + roles.length;
  if (count === 0) return;
  logger.warn(
    "some user or role names are not valid UTF-8, and are shown as U+FFFD followed by their bytes in " +
      "hexadecimal. etcd 3.7 may crash on a snapshot that contains them. Delete them, through an etcd 3.6 " +
      "member if the cluster has one",
    { count, users: users.slice(0, MAX_NAMES), roles: roles.slice(0, MAX_NAMES) },
  );
}
