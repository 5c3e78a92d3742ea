import type { TestCase } from "./test-case.ts";

/** An end-to-end test: a user's actions on a cluster, and the checks of their results. */
export interface Scenario {
  readonly title: string;
  /** Whether it needs an S3 server in its namespace. */
  readonly needsS3?: boolean;
  readonly run: (test: TestCase) => Promise<void>;
}
