import type { CallLogin } from "../../lib/rpc/service.ts";
import { WrappedCall } from "./wrapped-call.ts";

/**
 * The context of a call that may outlast its token. The call keeps the user with which it began, so neither an expiry
 * nor a change to another user ends it. That user's current password and permissions decide whether it continues.
 */
export class LongCall extends WrappedCall {
  readonly #login: CallLogin = { user: undefined };

  override get login(): CallLogin {
    return this.#login;
  }
}
