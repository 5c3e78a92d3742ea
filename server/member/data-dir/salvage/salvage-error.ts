import { RestoreError } from "../restore/restore-snapshot.ts";

/** The damage leaves no state of which the salvage could prove that it is current. */
export class SalvageError extends RestoreError {
  constructor(reason: string, advice = "Restore a snapshot or an intact copy of the data directory") {
    super(`nothing can be salvaged: ${reason}. ${advice}`);
  }
}
