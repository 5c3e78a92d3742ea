import { createSocket } from "node:dgram";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { tempFolder } from "../harness/temp-folder.ts";

/** The records of a name server: SRV records by `_service._tcp.domain`, and A records by host. */
export interface NameRecords {
  readonly srv: Readonly<Record<string, readonly { readonly host: string; readonly port: number }[]>>;
  readonly a: Readonly<Record<string, string>>;
}

/** The record types (RFC 1035, RFC 2782). All queries here use the Internet class. */
const TYPE = { a: 1, srv: 33 } as const;
const CLASS_INTERNET = 1;
/** The header flags of an authoritative response. */
const AUTHORITATIVE_RESPONSE = 0x8400;
/** The response code for a name that does not exist (NXDOMAIN). */
const NO_SUCH_NAME = 3;
const HEADER_LENGTH = 12;
const TTL_SECONDS = 1;

/**
 * A DNS server on its own loopback address, with a command wrapper that makes one process use it. The server needs port
 * 53, because resolv.conf cannot specify a port. The wrapper needs a mount namespace to replace that file. Both require
 * root.
 */
export class NameServer {
  /** The type and name of each query received. */
  readonly questions: string[] = [];
  readonly #records: NameRecords;

  private constructor(records: NameRecords) {
    this.#records = records;
  }

  /** Starts a server that runs until the test ends. */
  static async start(
    records: NameRecords,
  ): Promise<{ readonly server: NameServer; readonly wrapper: readonly string[] }> {
    if (process.getuid?.() !== 0) {
      throw new Error("the test's name server needs port 53 and a mount namespace: run this test as root");
    }
    const socket = createSocket("udp4");
    const server = new NameServer(records);
    socket.on("message", (query, { port, address }) => {
      const response = server.#buildResponse(query);
      if (response !== undefined) socket.send(response, port, address);
    });
    const address = `127.53.${String(randomOctet())}.${String(randomOctet())}`;
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject);
      socket.bind(53, address, resolve);
    });
    onTestFinished(() => void socket.close());
    return { server, wrapper: withNameServer(address) };
  }

  #buildResponse(query: Buffer): Buffer | undefined {
    const { name, end } = readName(query);
    const type = query.readUInt16BE(end);
    this.questions.push(`${String(type)} ${name}`);
    const { srv, a } = this.#records;
    const targets = Object.hasOwn(srv, name) ? (srv[name] ?? []) : [];
    const address = Object.hasOwn(a, name) ? a[name] : undefined;
    const answers = [];
    if (type === TYPE.srv) answers.push(...targets.map((target) => encodeRecord(query, end, srvData(target))));
    if (type === TYPE.a && address !== undefined) {
      answers.push(encodeRecord(query, end, Buffer.from(address.split(".").map(Number))));
    }
    const isKnown = targets.length > 0 || address !== undefined;
    const header = Buffer.alloc(HEADER_LENGTH);
    query.copy(header, 0, 0, 2);
    const recursionDesired = query.readUInt16BE(2) & 0x0100;
    header.writeUInt16BE(AUTHORITATIVE_RESPONSE | recursionDesired | (isKnown ? 0 : NO_SUCH_NAME), 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(answers.length, 6);
    return Buffer.concat([header, query.subarray(HEADER_LENGTH, end + 4), ...answers]);
  }
}

/** Returns a command prefix that makes `address` the command's only name server. */
function withNameServer(address: string): readonly string[] {
  const folder = tempFolder();
  const [resolver, nsswitch] = [join(folder, "resolv.conf"), join(folder, "nsswitch.conf")];
  writeFileSync(resolver, `nameserver ${address}\n`);
  writeFileSync(nsswitch, "hosts: files dns\n");
  const script = [
    'mount --bind "$0" /etc/resolv.conf',
    'if [ -e /etc/nsswitch.conf ]; then mount --bind "$1" /etc/nsswitch.conf; fi',
    'shift; exec "$@"',
  ];
  return ["unshare", "--mount", "sh", "-ec", script.join("\n"), resolver, nsswitch];
}

function randomOctet(): number {
  return 1 + Math.floor(Math.random() * 253);
}

/** Returns the name in a query's first question, and the offset of that question's type field. */
function readName(query: Buffer): { readonly name: string; readonly end: number } {
  const labels: string[] = [];
  let offset = HEADER_LENGTH;
  for (let length = query.readUInt8(offset); length > 0; length = query.readUInt8(offset)) {
    labels.push(query.toString("latin1", offset + 1, offset + 1 + length));
    offset += 1 + length;
  }
  return { name: labels.join(".").toLowerCase(), end: offset + 1 };
}

/** Encodes a resource record with the name and type of the query's question. */
function encodeRecord(query: Buffer, end: number, data: Buffer): Buffer {
  const rest = Buffer.alloc(10);
  query.copy(rest, 0, end, end + 2);
  rest.writeUInt16BE(CLASS_INTERNET, 2);
  rest.writeUInt32BE(TTL_SECONDS, 4);
  rest.writeUInt16BE(data.length, 8);
  return Buffer.concat([query.subarray(HEADER_LENGTH, end), rest, data]);
}

function srvData({ host, port }: { readonly host: string; readonly port: number }): Buffer {
  const fixed = Buffer.alloc(6);
  fixed.writeUInt16BE(port, 4);
  return Buffer.concat([fixed, nameBytes(host)]);
}

function nameBytes(name: string): Buffer {
  const labels = name.split(".").map((label) => Buffer.concat([Buffer.from([label.length]), Buffer.from(label)]));
  return Buffer.concat([...labels, Buffer.from([0])]);
}
