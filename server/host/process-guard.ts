import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { messageOf } from "../base/message-of.ts";
import type { ClientGuard, ClientWork } from "../ports/client-guard.ts";
import type { Logger } from "../ports/logger.ts";

/** Whose work is being done. Node carries it along with promises, timers and callbacks. */
const currentWork = new AsyncLocalStorage<ClientWork>();

/** Calls a function as nobody's work: for what serves many clients at once, whoever happened to set it off. */
export const outsideClientWork = AsyncLocalStorage.snapshot();

/** Work is entered from here, and Node puts back what was before: `current.run` copies the context twice, at five times the cost. */
const rootScope = new AsyncResource("ClientWork");

/** Confines a bug to the client work that hit it. It also attributes uncaught exceptions to that work. */
export class ProcessGuard implements ClientGuard {
  readonly #logger: Logger;
  #bugCount = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** How many bugs have been met in the work of clients since the start. */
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

  /** Ends the work that an uncaught exception belongs to. False: it is no client's, so the process cannot go on. */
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
