/* oxlint-disable no-underscore-dangle -- grpc-js gives these names to the methods that credentials implement */
import { CallCredentials, ChannelCredentials, type ChannelOptions, type experimental } from "@grpc/grpc-js";
import { enableTcpKeepalive } from "../../../lib/ports/tcp-keepalive.ts";

/**
 * Credentials that are created again for each connection. The file watcher of grpc-js is unsuitable, because it needs a
 * CA file, and accepts any certificate that it finds. They also enable TCP keepalive, because grpc-js exposes its sockets
 * nowhere else.
 */
export class RenewableCredentials extends ChannelCredentials {
  readonly #create: () => ChannelCredentials;
  readonly #isSecure: boolean;

  constructor(create: () => ChannelCredentials, { isSecure }: { readonly isSecure: boolean }) {
    super();
    this.#create = create;
    this.#isSecure = isSecure;
  }

  _isSecure(): boolean {
    return this.#isSecure;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(
    target: experimental.GrpcUri,
    options: ChannelOptions,
    callCredentials = CallCredentials.createEmpty(),
  ): experimental.SecureConnector {
    return {
      connect: async (socket) => {
        enableTcpKeepalive(socket);
        return this.#create()._createSecureConnector(target, options).connect(socket);
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => callCredentials,
      destroy: () => undefined,
    };
  }
}
