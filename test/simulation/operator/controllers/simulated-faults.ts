import type { Verification } from "#/operator/types/cluster/fault-report.ts";
import type { PodProcess } from "./simulated-members.ts";

const FINDING = { file: "/var/lib/kvorum/1.val", reason: "the value file is corrupt", key: "k", revision: 2 };

/** Simulates what members report about damaged data and impairments, and their passes over the data. */
export class SimulatedFaults {
  /** The names of the pods whose passes fail. */
  readonly failingPasses = new Set<string>();
  /** The names of the pods whose damage is found only by a requested pass. */
  readonly latentDamage = new Set<string>();
  /** The names of the pods whose files were repaired by hand. They report their finding until a pass has ended. */
  readonly repairedByHand = new Set<string>();
  /** The names of the impaired pods, each with whether its readiness probe has failed yet. */
  readonly impaired = new Map<string, { readonly hasProbeFailed: boolean }>();
  /** The last requested pass of each process. */
  readonly passes = new Map<PodProcess, Verification>();
  /** While this is true, no pass ends. */
  isSlow = false;

  isReady({ podName, disk }: PodProcess): boolean {
    return !disk.refusesToStart && !this.impaired.get(podName)?.hasProbeFailed;
  }

  /** Returns the fields of a member's identity. */
  report(process: PodProcess): object {
    const { podName, disk } = process;
    return {
      damage: disk.isDamaged ? [FINDING] : [],
      verification: this.passes.get(process),
      ...(disk.refusesToStart && { phase: "Starting", refusesToStart: true }),
      ...(this.impaired.has(podName) && { impairment: "wal-stalled" }),
    };
  }

  verify(process: PodProcess, request: string): object {
    this.passes.set(process, { request, state: "Running" });
    return {};
  }

  /** Ends one pass, and returns a description of that event. */
  step(): string | undefined {
    const [process, pass] = [...this.passes].find(([, { state }]) => state === "Running") ?? [];
    if (!process || this.isSlow) return undefined;
    if (this.latentDamage.delete(process.podName)) process.disk.isDamaged = true;
    if (this.repairedByHand.delete(process.podName)) process.disk.isDamaged = false;
    const result = process.disk.isDamaged ? "Damaged" : "Clean";
    this.passes.set(process, { ...pass, state: this.failingPasses.has(process.podName) ? "Failed" : result });
    return `${process.podName} has verified its data`;
  }
}
