import { assert } from "../../lib/base/assert.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import { asConfChangeV2, isLeaveJoint, jointTransitionOf } from "./conf-change.ts";
import type { AnyConfChange } from "./conf-change.ts";
import { simpleChange, enterJoint, leaveJoint } from "./conf-changer.ts";
import type { ChangeResult, Members, NewMemberOptions } from "./conf-changer.ts";
import { restoreMembers } from "./conf-restore.ts";
import { confStateOf } from "./configuration.ts";

/**
 * Returns the members after a committed change. The change was validated before it was proposed, so a rejection here is
 * a bug.
 */
export function changeMembers(previousMembers: Members, anyChange: AnyConfChange, options: NewMemberOptions): Members {
  const change = asConfChangeV2(anyChange);
  const kind = jointTransitionOf(change);
  let result: ChangeResult;
  if (isLeaveJoint(change)) result = leaveJoint(previousMembers, options);
  else if (kind === "none") result = simpleChange(previousMembers, change.changes, options);
  else result = enterJoint(previousMembers, change.changes, { ...options, autoLeave: kind === "auto-leave" });
  assert("members" in result, `a committed membership change is valid: ${"refused" in result ? result.refused : ""}`);
  return result.members;
}

/** Returns the ConfState after a committed change, for callers that do not track progress. */
export function confStateAfter(previousState: ConfState, change: AnyConfChange): ConfState {
  const placeholderOptions: NewMemberOptions = { lastIndex: 0, maxInflightMessages: 1, maxInflightBytes: 0 };
  return confStateOf(
    changeMembers(restoreMembers(previousState, placeholderOptions), change, placeholderOptions).configuration,
  );
}
