import { DEFAULT_QUOTA_BYTES } from "../../node/node-options.ts";
import type { AccountTable } from "../../policy/account-table.ts";
import type { Logger } from "../../ports/logger.ts";

/** Logs a warning when a valid policy begins to protect its tenants less than it appears to. */
export class PolicyWarnings {
  readonly #quotaBytes: number;
  readonly #logger: Logger;
  #isOvercommitted = false;
  #hasOverflowed = false;

  /** `quotaBackendBytes` has the meaning of the flag: 0 is the default, and a negative number is no limit. */
  constructor(quotaBackendBytes: number, logger: Logger) {
    this.#quotaBytes = quotaBackendBytes < 0 ? Infinity : quotaBackendBytes || DEFAULT_QUOTA_BYTES;
    this.#logger = logger;
  }

  check(accounts: AccountTable, committedBytes: number): void {
    const isOvercommitted = committedBytes > this.#quotaBytes;
    if (isOvercommitted && !this.#isOvercommitted) {
      this.#logger.warn(
        "the tenants' quotas add up to more than the cluster's, so the tenants can still fill the cluster together; " +
          "lower their quotas, or raise --quota-backend-bytes",
        { "tenant-quota-bytes": committedBytes, "quota-backend-bytes": this.#quotaBytes },
      );
    }
    if (accounts.hasOverflowed && !this.#hasOverflowed) {
      this.#logger.warn(
        "there are too many tenants, so the others share one set of limits; check the policy's eachUnder entries",
      );
    }
    this.#isOvercommitted = isOvercommitted;
    this.#hasOverflowed = accounts.hasOverflowed;
  }
}
