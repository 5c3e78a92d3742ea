/** Counts the outcomes of one fuzzer's inputs. */
export class FuzzStats {
  sent = 0;
  /** Inputs that were not sent because they were still valid and could have changed state without authentication. */
  skipped = 0;
  /** Requests that timed out. */
  unanswered = 0;
  readonly #outcomes = new Map<string, number>();

  recordOutcome(outcome: string): void {
    this.#outcomes.set(outcome, (this.#outcomes.get(outcome) ?? 0) + 1);
  }

  /** A summary that includes the count of each outcome, such as "grpc-status 13: 400, grpc-status 3: 20". */
  get text(): string {
    const parts = [...this.#outcomes]
      .toSorted(([, a], [, b]) => b - a)
      .map(([outcome, count]) => `${outcome}: ${String(count)}`);
    return `${String(this.sent)} sent, ${String(this.skipped)} left out (${parts.join(", ")})`;
  }
}

/** Runs `count` cases, `concurrency` at a time. */
export async function inParallel(count: number, concurrency: number, run: () => Promise<void>): Promise<void> {
  let remaining = count;
  const worker = async (): Promise<void> => {
    while (remaining > 0) {
      remaining--;
      await run();
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}
