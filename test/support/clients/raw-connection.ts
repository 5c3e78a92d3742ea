import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { fromBinary } from "@bufbuild/protobuf";
import { PREFIX_BYTES } from "#/server/api/grpc/message-reader.ts";
import { rawCall } from "../network/greedy-host.ts";

/** Longer messages are counted but not decoded, so that the clients leave the CPUs to the members. */
const MAX_DECODED_BYTES = 1024;
/** Go's client widens its windows to this size on a fast link. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const FAILURE_MARKS = ['{"error":', '"cancel_reason":'];

/** One HTTP/2 connection from a loopback address. It never retries or reconnects, so it sees every failure. */
export class Connection {
  isClosed = false;
  #session;

  constructor(url: string, localAddress: string) {
    const { hostname: host, port, protocol } = new URL(url);
    const socket = connect({ host, port: Number(port), localAddress, noDelay: true });
    this.#session = connectHttp2(url, {
      maxSessionMemory: 10_000,
      peerMaxConcurrentStreams: 10_000,
      settings: { initialWindowSize: WINDOW_BYTES / 16 },
      createConnection: () =>
        protocol === "https:" ? connectTls({ socket, ALPNProtocols: ["h2"], rejectUnauthorized: false }) : socket,
    });
    this.#session.on("error", () => undefined).once("close", () => (this.isClosed = true));
    this.#session.once("connect", () => this.#session.setLocalWindowSize(WINDOW_BYTES));
  }

  /** Makes a call with one request, and returns its last message if that is short. */
  async call(method, request, { body = rawCall(method, request).body, headers = {}, bytesPerSecond = Infinity } = {}) {
    let last;
    for await (const message of this.#exchange(method, headers, (stream) => stream.end(body), bytesPerSecond))
      last = message;
    return last;
  }

  /** Sends one request on a stream that stays open. It yields undefined for a long message. */
  stream(method, request, signal: AbortSignal, bytesPerSecond = Infinity) {
    const start = (stream) => {
      const cancel = () => stream.close(8);
      signal.addEventListener("abort", cancel);
      stream.once("close", () => signal.removeEventListener("abort", cancel)).write(rawCall(method, request).body);
    };
    return this.#exchange(method, {}, start, bytesPerSecond, signal);
  }

  /** Makes a call through the JSON gateway. With `signal`, it is a stream that stays open until then. */
  async post(path: string, body: Buffer, { signal, onProgress } = {}): Promise<void> {
    const stream = this.#session.request({ ":method": "POST", ":path": path, "content-length": body.length });
    const closed = once(stream.end(body), "close");
    const cancel = () => stream.close(8);
    signal?.addEventListener("abort", cancel);
    let [status, text] = [0, ""];
    stream.on("response", (headers) => (status = headers[":status"]));
    stream.on("data", (chunk) => {
      // A stream reports its failure in a line of its own, after the status 200.
      if (status !== 200 || FAILURE_MARKS.some((mark) => chunk.includes(mark))) text += String(chunk).slice(-500);
      else onProgress?.();
    });
    await closed.finally(() => signal?.removeEventListener("abort", cancel));
    if (text !== "" || (!signal?.aborted && (status !== 200 || stream.rstCode !== 0)))
      throw new Error(`HTTP ${status}, reset ${stream.rstCode}: ${text}`);
  }

  close(): void {
    this.#session.destroy();
  }

  async *#exchange(method, headers, start, bytesPerSecond, signal?) {
    const path = `/${method.parent.typeName}/${method.name}`;
    const stream = this.#session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      ...headers,
    });
    let status = {};
    for (const event of ["response", "trailers"]) stream.on(event, (fields) => (status = fields));
    start(stream.on("error", () => undefined));
    try {
      yield* readMessages(method, stream, bytesPerSecond);
    } catch (error) {
      if (!signal?.aborted) throw new Error(`${error.message}, with reset code ${stream.rstCode}`, { cause: error });
    }
    if (status["grpc-status"] !== "0" && !signal?.aborted)
      throw new Error(decodeURIComponent(status["grpc-message"] ?? `the stream was reset with code ${stream.rstCode}`));
  }
}

async function* readMessages(method, stream, bytesPerSecond) {
  let [head, skippedBytes] = [Buffer.alloc(0), 0];
  for await (const chunk of stream) {
    if (bytesPerSecond < Infinity) await sleep((1000 * chunk.length) / bytesPerSecond);
    for (head = head.length > 0 ? Buffer.concat([head, chunk]) : chunk; ;) {
      if (skippedBytes > 0) {
        const count = Math.min(skippedBytes, head.length);
        [head, skippedBytes] = [head.subarray(count), skippedBytes - count];
        if (skippedBytes > 0) break;
        yield undefined;
      }
      if (head.length < PREFIX_BYTES) break;
      const end = PREFIX_BYTES + head.readUInt32BE(1);
      if (end > MAX_DECODED_BYTES) skippedBytes = end;
      else if (end > head.length) break;
      else {
        yield fromBinary(method.output, head.subarray(PREFIX_BYTES, end));
        head = head.subarray(end);
      }
    }
  }
}
