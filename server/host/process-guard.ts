import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { messageOf } from "../base/message-of.ts";
import type { ClientGuard, ClientWork } from "../ports/client-guard.ts";
import type { Logger } from "../ports/logger.ts";

/** The client work that is currently running. Node propagates it through promises, timers and callbacks. */
const currentWork = new AsyncLocalStorage<ClientWork>();

/**
 * Calls a function outside any client's context. Use it for work that serves many clients, regardless of which one
 * triggered it.
 */
export const outsideClientWork = AsyncLocalStorage.snapshot();

/**
 * The scope from which client work is entered. Node restores the previous context on leaving it. `currentWork.run`
 * would copy the context twice, at five times the cost.
 */
const rootScope = new AsyncResource("ClientWork");

/** Confines a bug to the client work that hit it. It also attributes uncaught exceptions to that work. */
export class ProcessGuard implements ClientGuard {
  readonly #logger: Logger;
  #bugCount = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The number of bugs that client work has hit since the process started. */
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
   * Fails the client work that an uncaught exception belongs to. Returns false if it belongs to no client, in which
   * case the process must exit.
   */
  failCurrentWork(error: unknown): boolean {
    const work = currentWork.getStore();
    if (work) this.#failWork(work, error);
    return work !== undefined;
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
    this.#bugCount++;
    this.#logger.error("internal error while serving a client; please report this bug", {
      ...(work && { work: work.name }),
      error: messageOf(error),
      ...(error instanceof Error && { stack: error.stack, cause: messageOf(error.cause) }),
    });
  }
}
