import { connect } from "node:net";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { END_HEADERS, END_STREAM, FRAME, frame, callHeaders, PREFACE } from "#/test/support/network/http2-frames.ts";
import { mutate } from "./mutate.ts";
import { inParallel, FuzzStats } from "./fuzz-stats.ts";

const CONCURRENCY = 48;
/** How long a connection stays open. The server has sent any response by then. */
const RESPONSE_WAIT_MS = 15;

/**
 * Opens connections that start with malformed HTTP/2. The mutation affects one frame, the whole byte stream, or the
 * preface.
 */
export async function fuzzHttp2(url: string, count: number, random: Random): Promise<FuzzStats> {
  const stats = new FuzzStats();
  const { hostname, port } = new URL(url);
  await inParallel(count, CONCURRENCY, async () => {
    stats.sent++;
    stats.recordOutcome(await sendBytes(hostname, Number(port), mutatedFrames(random)));
  });
  return stats;
}

function mutatedFrames(random: Random): Uint8Array {
  const frames = [
    frame(FRAME.settings, 0, 0, Buffer.from("000300000064", "hex")),
    frame(FRAME.headers, END_HEADERS, 1, callHeaders("/etcdserverpb.KV/Range")),
    frame(FRAME.data, END_STREAM, 1, Buffer.from("00000000030a0161", "hex")),
    frame(FRAME.ping, 0, 0, Buffer.alloc(8)),
    frame(FRAME.window, 0, 0, Buffer.from("0000ffff", "hex")),
    frame(FRAME.priority, 0, 3, Buffer.from("0000000110", "hex")),
    frame(FRAME.headers, 0, 3, callHeaders("/etcdserverpb.Watch/Watch")),
    frame(FRAME.continuation, END_HEADERS, 3, Buffer.alloc(0)),
    frame(FRAME.reset, 0, 3, Buffer.from("00000008", "hex")),
    frame(FRAME.goAway, 0, 0, Buffer.alloc(8)),
  ];
  const mutatedIndex = random.below(frames.length + 2);
  if (mutatedIndex === frames.length) return mutate(concatBytes([PREFACE, ...frames]), random);
  if (mutatedIndex > frames.length) return concatBytes([mutate(PREFACE, random), ...frames]);
  return concatBytes([
    PREFACE,
    ...frames.map((bytes, index) => (index === mutatedIndex ? mutate(bytes, random) : bytes)),
  ]);
}

function sendBytes(host: string, port: number, bytes: Uint8Array): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    let outcome = "silence";
    const timer = setTimeout(() => socket.destroy(), RESPONSE_WAIT_MS);
    socket.on("connect", () => socket.write(bytes));
    socket.on("data", () => {
      outcome = "answered";
    });
    socket.on("end", () => {
      outcome = `${outcome}, hung up`;
    });
    socket.on("error", () => {
      outcome = "reset";
    });
    socket.on("close", () => {
      clearTimeout(timer);
      resolve(outcome);
    });
  });
}
