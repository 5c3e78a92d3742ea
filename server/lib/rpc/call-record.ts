import { CallUsage } from "../base/call-usage.ts";
import { ThreadClock } from "../base/thread-clock.ts";
import { WaitSources } from "../base/wait-sources.ts";
import type { ConnectionAccount } from "../memory/connection-account.ts";
import type { BoundMethod, CallOrigin } from "./service.ts";

/** For a server that has no member behind it, such as a proxy. */
const NO_MEMBER = new WaitSources(new ThreadClock(() => performance.now()));

/** The details of a call. The transport fills in each field as the call progresses. */
export class CallRecord extends CallUsage {
  readonly method: BoundMethod;
  readonly origin: CallOrigin;
  readonly connection: ConnectionAccount;
  /** The request of a method that has only one, and the response of a unary call. */
  request: unknown;
  response: unknown;
  /** For a stream, these count from the moment when its observer last reset them. */
  requests = 0;
  requestBytes = 0;
  responseBytes = 0;

  constructor(method: BoundMethod, origin: CallOrigin, connection: ConnectionAccount, sources = NO_MEMBER) {
    super(sources, method.isTimed);
    this.method = method;
    this.origin = origin;
    this.connection = connection;
  }
}
