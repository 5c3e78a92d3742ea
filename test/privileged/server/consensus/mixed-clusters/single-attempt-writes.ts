import { prefixEnd } from "#/server/client/prefix-end.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, details } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

export const WRITE_PREFIX = "write/";
const WRITE_EVERY_MS = 10;
/** It exceeds the members' own timeout, so that the client cancels no write that a member would propose again. */
const TIMEOUT_MS = 10_000;
/** The header by which a member recognizes etcd's Go client. Every second write has it. */
const GO_CLIENT = { "client-api-version": "3.7" };
/** The Go client repeats a write that fails with this message, so such a write must never be applied. */
const NEVER_SUBMITTED = "there is no connection available";

interface Write {
  readonly member: ClusterMember;
  revision?: bigint | undefined;
  error?: string;
}

/** Writes new keys through every member. It never repeats a put, so a key with version 2 was applied twice. */
export class SingleAttemptWrites implements Disposable {
  /** The writes by the number in their key. */
  readonly #writes: Write[] = [];
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #members: readonly ClusterMember[];
  readonly #timer: NodeJS.Timeout;

  constructor(members: readonly ClusterMember[]) {
    this.#members = members;
    this.#timer = setInterval(() => members.forEach((member) => this.#put(member)), WRITE_EVERY_MS);
  }

  get acknowledged(): number {
    return this.#writes.filter(({ revision }) => revision !== undefined).length;
  }

  get failed(): number {
    return this.#writes.filter(({ error }) => error !== undefined).length;
  }

  /** Waits until each of the members has acknowledged a write that began after this call. */
  async progress(members = this.#members): Promise<void> {
    const from = this.#writes.length;
    await waitUntil(`${members.map(({ name }) => name).join(", ")} acknowledge writes`, () => {
      const acknowledged = this.#writes.slice(from).filter(({ revision }) => revision !== undefined);
      return members.every((member) => acknowledged.some((write) => write.member === member)) || undefined;
    });
  }

  /** Starts no more writes, and waits for those in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }

  /** Reads all keys from a member, and describes each that contradicts the response to its write. */
  async violations({ client }: ClusterMember): Promise<readonly string[]> {
    const { kvs } = await client.range(
      { key: bytes(WRITE_PREFIX), rangeEnd: prefixEnd(bytes(WRITE_PREFIX)) },
      TIMEOUT_MS,
    );
    const stored = new Map(kvs.map((kv) => [Number(Buffer.from(kv.key).toString().slice(WRITE_PREFIX.length)), kv]));
    return this.#writes.flatMap(({ member, revision, error }, number) => {
      const [kv, write] = [stored.get(number), `write ${number} through ${member.name}`];
      if (kv && kv.version !== 1n) return `${write} was applied ${kv.version} times`;
      if (kv && error === NEVER_SUBMITTED) return `${write} was refused as safe to repeat, and was applied`;
      if (revision === undefined || revision === kv?.modRevision) return [];
      return `${write} was acknowledged at revision ${revision}, and is ${kv ? `stored at ${kv.modRevision}` : "lost"}`;
    });
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #put(member: ClusterMember): void {
    const write: Write = { member };
    const number = this.#writes.push(write) - 1;
    const call = member.client
      .call(KV.method.put, { key: bytes(`${WRITE_PREFIX}${number}`) }, TIMEOUT_MS, number % 2 === 0 ? GO_CLIENT : {})
      .then(
        ({ header }) => (write.revision = header?.revision),
        (error: unknown) => (write.error = details(error)),
      )
      .finally(() => this.#inFlight.delete(call));
    this.#inFlight.add(call);
  }
}
