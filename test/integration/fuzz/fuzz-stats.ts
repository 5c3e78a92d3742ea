/** What became of the inputs of one kind. */
export class FuzzStats {
  sent = 0;
  /** Valid after all, and not to be sent: they could change something without anybody's right to do so. */
  skipped = 0;
  /** Not even the beginning of an answer in time. */
  unanswered = 0;
  readonly #outcomes = new Map<string, number>();

  recordOutcome(outcome: string): void {
    this.#outcomes.set(outcome, (this.#outcomes.get(outcome) ?? 0) + 1);
  }

  /** Such as "grpc-status 13: 400, grpc-status 3: 20". */
  get text(): string {
    const parts = [...this.#outcomes]
      .toSorted(([, a], [, b]) => b - a)
      .map(([outcome, count]) => `${outcome}: ${String(count)}`);
    return `${String(this.sent)} sent, ${String(this.skipped)} left out (${parts.join(", ")})`;
  }
}

/** Runs `count` cases, so many at a time. */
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
