import { Socket } from "node:net";
import type { LogOutput } from "../../lib/ports/log-output.ts";
import { writeUnlessFull } from "./write-unless-full.ts";

/** The socket of `sd_journal_stream_fd` and `systemd-cat`. etcd uses the journal's datagram socket instead. */
export const JOURNAL_SOCKET = "/run/systemd/journal/stdout";
/** The identifier, no unit, the default priority, "lines begin with their priority", and three kinds of forwarding. */
const HEADER = Buffer.from(["etcd", "", 6, 1, 0, 0, 0, ""].join("\n"));

/** A connection to systemd's journal. Each line must begin with its priority, such as `<4>`. */
export class JournalStream implements LogOutput {
  readonly #path: string;
  #socket: Socket | undefined;

  /** Throws if the journal does not accept the connection. */
  constructor(path = JOURNAL_SOCKET) {
    this.#path = path;
    this.write(new Uint8Array());
  }

  /** After a failure, the next write connects again. */
  write(bytes: Uint8Array): number {
    try {
      if (!this.#socket) {
        // The journal closes its own direction at once.
        this.#socket = new Socket({ allowHalfOpen: true }).on("error", () => undefined);
        this.#socket.connect(this.#path).unref();
        writeUnlessFull(descriptorOf(this.#socket), HEADER);
      }
      return writeUnlessFull(descriptorOf(this.#socket), bytes);
    } catch (error) {
      this.#socket?.destroy();
      this.#socket = undefined;
      throw error;
    }
  }
}

/**
 * A Unix socket is connected when `connect` returns, but Node would hold writes until a later iteration. A start that
 * fails at once would then log nothing.
 */
function descriptorOf(socket: Socket): number {
  const { _handle: handle } = socket as { readonly _handle?: { readonly fd: number } | null };
  return handle?.fd ?? -1;
}
