/** Work on the whole store, which can take a long time. */
export interface StoreTask {
  readonly step: "LoadingStore" | "ReceivingSnapshot" | "ImportingSnapshot" | "Defragmenting";
  doneBytes: number;
  totalBytes?: number;
}

/** Counts a member's work on its whole store, so that the operator can tell slow from stalled. */
export class CatchUpStats {
  /** The number of snapshots that this member has begun to receive from a leader. */
  snapshots = 0;
  /** The sum of the bytes of all steps. */
  bytes = 0;
  task: StoreTask | undefined;

  begin(step: StoreTask["step"]): void {
    if (step === "ReceivingSnapshot") this.snapshots++;
    this.task = { step, doneBytes: 0 };
  }

  setTotal(step: StoreTask["step"], totalBytes: number): void {
    if (this.task?.step === step) this.task.totalBytes = totalBytes;
  }

  /** Steps can overlap, and `task` shows the one that began last. */
  add(step: StoreTask["step"], bytes: number): void {
    this.bytes += bytes;
    if (this.task?.step === step) this.task.doneBytes += bytes;
  }

  end(...steps: readonly StoreTask["step"][]): void {
    if (this.task && steps.includes(this.task.step)) this.task = undefined;
  }
}
