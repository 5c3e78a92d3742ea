/* oxlint-disable no-underscore-dangle -- grpc-js gives these names to the methods that credentials implement */
import { CallCredentials, ChannelCredentials, type ChannelOptions, type experimental } from "@grpc/grpc-js";

/**
 * TLS credentials that are created again for each connection. The file watcher of grpc-js is unsuitable, because it
 * needs a CA file, and accepts any certificate that it finds.
 */
export class RenewableCredentials extends ChannelCredentials {
  readonly #create: () => ChannelCredentials;

  constructor(create: () => ChannelCredentials) {
    super();
    this.#create = create;
  }

  _isSecure(): boolean {
    return true;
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
      connect: async (socket) => this.#create()._createSecureConnector(target, options).connect(socket),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => callCredentials,
      destroy: () => undefined,
    };
  }
}
