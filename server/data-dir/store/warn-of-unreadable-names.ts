import type { StateMachine } from "../../apply/state-machine.ts";
import type { Logger } from "../../ports/logger.ts";

/** The most users, and the most roles, that one line names. */
const MAX_NAMES = 20;

/** Says which users and roles of a store that has just been loaded have names that are not UTF-8, if any. */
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
