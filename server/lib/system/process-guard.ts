import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { messageOf } from "../base/message-of.ts";
import type { ClientGuard, ClientWork } from "../ports/client-guard.ts";
import type { LogFields, Logger } from "../ports/logger.ts";

/**
 * The client work (a connection, request or stream) that is currently running. Node propagates it through promises,
 * timers and callbacks.
 */
const currentWork = new AsyncLocalStorage<ClientWork>();

/**
 * Calls a function outside any client's async context. Use it for work that serves many clients, regardless of which
 * client triggered it.
 */
export const outsideClientWork = AsyncLocalStorage.snapshot();

/**
 * The async scope in which all client work starts. Node restores the previous context when it leaves this scope. Using
 * `currentWork.run` instead would copy the context twice, at five times the cost.
 */
const rootScope = new AsyncResource("ClientWork");

/**
 * An error boundary around client work: a connection, request or stream. An unexpected error, even an uncaught one, is
 * logged and aborts only the work in which it occurred.
 */
export class ProcessGuard implements ClientGuard {
  readonly #logger: Pick<Logger, "error">;
  #bugCount = 0;

  constructor(logger: Pick<Logger, "error">) {
    this.#logger = logger;
  }

  /** The number of unexpected errors in client work since the process started. */
  get bugs(): number {
    return this.#bugCount;
  }

  run(work: ClientWork, task: () => void | Promise<void>): void {
    rootScope.runInAsyncScope(this.#enter, undefined, work, task);
  }

  readonly #enter = (work: ClientWork, task: () => void | Promise<void>): void => {
    currentWork.enterWith(work);
    try {
      task()?.catch((error: unknown) => this.#failWork(work, error));
    } catch (error) {
      this.#failWork(work, error);
    }
  };

  readonly onBug = (error: unknown): void => {
    this.#report(error, currentWork.getStore());
  };

  /**
   * Aborts the client work that an uncaught exception belongs to. Returns false if the exception belongs to no client,
   * in which case the process must exit.
   */
  failCurrentWork(error: unknown): boolean {
    const work = currentWork.getStore();
    if (work) this.#failWork(work, error);
    return work !== undefined;
  }

  /** Logs and counts a bug. The guard of an I/O thread passes its bugs to that of the main thread. */
  recordBug(fields: LogFields): void {
    this.#bugCount++;
    this.#logger.error("internal error while serving a client; please report this bug", fields);
  }

  #failWork(work: ClientWork, error: unknown): void {
    this.#report(error, work);
    try {
      work.fail();
    } catch (failure) {
      this.#report(failure, work);
    }
  }

  #report(error: unknown, work: ClientWork | undefined): void {
    this.recordBug({
      ...(work && { work: work.name }),
      error: messageOf(error),
      ...(error instanceof Error && { stack: error.stack, cause: messageOf(error.cause) }),
    });
  }
}
