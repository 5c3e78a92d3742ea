import { Code, RpcError } from "../../../lib/rpc/status.ts";

/** How many stale responses per endpoint are tolerated before a read fails (etcd's ordering package). */
const MAX_RETRIES_PER_ENDPOINT = 5;

/**
 * Keeps the revisions of read responses from decreasing, regardless of which member serves them
 * (--experimental-serializable-ordering). A stale response is discarded, and the read is retried on the next member.
 */
export class RevisionOrder {
  readonly #endpointCount: () => number;
  #highestRevision = 0n;

  constructor(endpointCount: () => number) {
    this.#endpointCount = endpointCount;
  }

  async read<Response extends { readonly header?: { readonly revision: bigint } | undefined }>(
    send: () => Promise<Response>,
  ): Promise<Response> {
    // Concurrent reads may raise the highest revision while this read is in flight, so use the value from when it
    // started.
    const minRevision = this.#highestRevision;
    for (let attempt = 0; attempt <= MAX_RETRIES_PER_ENDPOINT * this.#endpointCount(); attempt++) {
      const response = await send();
      const revision = response.header?.revision ?? 0n;
      if (revision < minRevision) continue;
      if (revision > this.#highestRevision) this.#highestRevision = revision;
      return response;
    }
    throw new RpcError(
      Code.UNKNOWN,
      "etcdclient: no cluster members have a revision higher than the previously received revision",
    );
  }
}
