import type { StateMachine } from "../apply/state-machine.ts";
import type { Logger } from "../ports/logger.ts";

/** The most users, and the most roles, that one line names. */
const MAX_NAMES = 20;

/** Says which users and roles of a store that has just been loaded have names that are not UTF-8, if any. */
export function warnOfUnreadableNames({ auth }: StateMachine, logger: Logger): void {
  const { users, roles } = auth.unreadableNames;
  const count = users.length + roles.length;
  if (count === 0) return;
  logger.warn(
    "users or roles have names that are not UTF-8, and are called U+FFFD and their bytes in hexadecimal here; " +
      "etcd 3.7 may end at a snapshot with them: delete them, through a member of etcd 3.6 if the cluster has one",
    { count, users: users.slice(0, MAX_NAMES), roles: roles.slice(0, MAX_NAMES) },
  );
}
