import type { TestCase } from "./test-case.ts";

/** An end-to-end test: a user's actions on a cluster, and the checks of their results. */
export interface Scenario {
  readonly title: string;
  /** Whether it needs an S3 server in its namespace. */
  readonly needsS3?: boolean;
  /** Whether it needs three workers in three zones. They run every pod but the S3 server, including the operator. */
  readonly needsWorkers?: boolean;
  /** Whether `--all` and `--list` leave it out, because it has its own step in `npm run verify`. */
  readonly hasOwnStep?: boolean;
  readonly run: (test: TestCase) => Promise<void>;
}
