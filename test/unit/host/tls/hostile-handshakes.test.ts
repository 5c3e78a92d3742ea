import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect as connectPlain, createServer as createPlainServer, type AddressInfo, type Server } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext, createServer, type SecureContextOptions } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { paceRecords } from "../../../../server/host/tls/pace-records.ts";
import { readPresentedChain } from "../../../../server/host/x509/presented-chain.ts";
import { clientTls, type TlsConnect, type TlsFiles } from "../../../../server/host/tls/tls-files.ts";
import {
  compressedKey,
  der,
  forge,
  IS_AUTHORITY,
  NAMES_LOOPBACK,
  ownCurveKey,
} from "../../../support/forged-certificates.ts";
import {
  BROKEN_PURPOSES,
  party,
  quote,
  RELATIVE_CRL,
  rsaKey,
  type Party,
} from "../../../support/forged-certificates.ts";
import { carelessPort } from "../../../support/careless-port.ts";
import { silentLogger } from "../../../support/peer-member.ts";
import { tempFolder } from "../../../support/temp-folder.ts";
import { askTls, listenTls } from "../../../support/tls-port.ts";

const [root, upper, lower] = [party("authority"), party("upper"), party("lower")];
const [member, stranger] = [party("member"), party("root")];
const ROOT = forge(root, root, [IS_AUTHORITY]);
const GOOD = forge(member, root, [NAMES_LOOPBACK]);
const OUT_OF_ORDER =
  forge(member, lower, [NAMES_LOOPBACK]) + forge(upper, root, [IS_AUTHORITY]) + forge(lower, upper, [IS_AUTHORITY]);

const keyOf = ({ privateKey }: Party): string => privateKey.export({ type: "pkcs8", format: "pem" });
const withKey = (spki: Buffer): string => GOOD + forge({ ...stranger, spki }, stranger, [IS_AUTHORITY]);

function memberFiles(trusted = ROOT): TlsFiles {
  const folder = tempFolder();
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  return { certFile: file("cert", GOOD), keyFile: file("key", keyOf(member)), trustedCaFile: file("ca", trusted) };
}

function caller(options: SecureContextOptions): TlsConnect {
  const secureContext = createSecureContext({ key: keyOf(member), ...options });
  return (to) => connect({ ...to, secureContext, rejectUnauthorized: false });
}

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** A way to a port on which the caller's bytes come in small pieces. */
function trickle(port: number): Promise<number> {
  return portOf(
    createPlainServer((near) => {
      const far = connectPlain({ port, host: "127.0.0.1", noDelay: true });
      far.on("error", () => near.destroy()).pipe(near);
      const forward = async (): Promise<void> => {
        for await (const chunk of near as AsyncIterable<Buffer>)
          for (let at = 0; at < chunk.length; at += 47) await sleep(5, far.write(chunk.subarray(at, at + 47)));
      };
      forward().catch(() => far.destroy());
    }),
  );
}

const HOSTILE = [
  [
    "a forged certificate that quotes a good one",
    stranger,
    forge(stranger, stranger, [quote(GOOD)]),
    "unknown authority",
  ],
  ["a compressed point", member, withKey(compressedKey()), "unsupported public key"],
  ["a huge exponent", member, withKey(rsaKey(384, 384)), "unsupported public key"],
  ["a huge modulus", member, withKey(rsaKey(2048, 3)), "unsupported public key"],
  ["a relative distribution point", member, GOOD + forge(upper, upper, [RELATIVE_CRL]), "distribution point"],
  [
    "hundreds of names",
    member,
    GOOD + forge(party("a,".repeat(400)), upper, [IS_AUTHORITY]),
    "only the certificate and its issuers",
  ],
  [
    "thousands of names of its own",
    member,
    forge(member, root, [der(0x30, der(6, "551d11"), der(4, der(0x30, "820161".repeat(5000))))]),
    "too many names",
  ],
  ["many certificates", member, GOOD + ROOT.repeat(17), "only the certificate and its issuers"],
  [
    "large certificates",
    member,
    GOOD + forge(upper, upper, [quote("x".repeat(30_000))]),
    "only the certificate and its issuers",
  ],
] as const;

describe.each(["TLSv1.2", "TLSv1.3"] as const)("%s", (maxVersion) => {
  test.each(HOSTILE)("a client is refused for %s", async (_name, owner, cert, words) => {
    const { port, rejections } = await listenTls(memberFiles());
    await expect(askTls(port, caller({ maxVersion, cert, key: keyOf(owner) }))).rejects.toThrow();
    await expect.poll(() => rejections).toEqual([expect.stringContaining(words)]);
  });

  test.each(HOSTILE)("a server is refused for %s", async (_name, owner, cert, words) => {
    const port = await portOf(createServer({ maxVersion, cert, key: keyOf(owner) }, (socket) => socket.end("hello")));
    await expect(askTls(port, clientTls(memberFiles(), silentLogger))).rejects.toThrow(words);
  });

  test("a key that is slow to decode is not decoded", async () => {
    const { port } = await listenTls(memberFiles());
    const cert = withKey(ownCurveKey());
    const start = process.threadCpuUsage();
    const hostile = caller({ maxVersion, cert, ciphers: "DEFAULT@SECLEVEL=0" });
    const decoded = process.threadCpuUsage();
    await expect(askTls(port, hostile)).rejects.toThrow();
    expect(process.threadCpuUsage(decoded).user).toBeLessThan((decoded.user - start.user) / 2);
  });

  test("a good chain is found however records and packets cut it", async () => {
    const { port } = await listenTls(memberFiles());
    const good = caller({ maxVersion, cert: OUT_OF_ORDER });
    const inSmallRecords: TlsConnect = (to) => {
      const socket = good(to);
      socket.setMaxSendFragment(512);
      return socket;
    };
    expect(await askTls(await trickle(port), inSmallRecords)).toBe("member");
  });

  test("of two intermediates of one name the second vouches", async () => {
    const cert =
      forge(member, upper, [NAMES_LOOPBACK]) +
      forge(party(upper.name), root, [IS_AUTHORITY]) +
      forge(upper, root, [IS_AUTHORITY]);
    expect(await askTls(await trickle((await listenTls(memberFiles())).port), caller({ maxVersion, cert }))).toBe(
      "member",
    );
  });

  test("a caller without a certificate is sent away before it speaks", async () => {
    const { port, rejections } = await listenTls(memberFiles());
    caller({ maxVersion })({ port, host: "127.0.0.1" }).on("error", () => undefined);
    await expect.poll(() => rejections).toEqual(["tls: client didn't provide a certificate"]);
  });

  test("either of two authorities of one name vouches, also if the handshake comes in pieces", async () => {
    const twin = party(root.name);
    const { port } = await listenTls(memberFiles(ROOT + forge(twin, twin, [IS_AUTHORITY])));
    for (const issuer of [root, twin])
      expect(
        await askTls(await trickle(port), caller({ maxVersion, cert: forge(member, issuer, [NAMES_LOOPBACK]) })),
      ).toBe("member");
  });
});

test.each<SecureContextOptions>([
  { ciphers: "TLS_AES_128_GCM_SHA256" },
  { ciphers: "TLS_AES_256_GCM_SHA384" },
  { ciphers: "TLS_CHACHA20_POLY1305_SHA256" },
  // The first key share is of no use to the other side, which asks for a second hello.
  { ecdhCurve: "ffdhe4096:P-384" },
])("certificates are found on both sides with %o", async (options) => {
  const files = memberFiles();
  expect(await askTls((await listenTls(files)).port, caller({ ...options, cert: GOOD }))).toBe("member");
  const server = createServer({ ...options, cert: GOOD, key: keyOf(member) }, (socket) => socket.resume().end("hello"));
  expect(await askTls(await portOf(server), clientTls(files, silentLogger))).toBe("member");
});

test("purposes that cannot be read are not taken for any purpose", () => {
  const bytes = Buffer.from(forge(member, root, [BROKEN_PURPOSES]).replaceAll(/-.*-/g, ""), "base64");
  expect(() => readPresentedChain([bytes])).toThrow("invalid extended key usages");
});

test("a negative serial number is refused", () => {
  const hex = Buffer.from(GOOD.replaceAll(/-.*-/g, ""), "base64").toString("hex");
  expect(() => readPresentedChain([Buffer.from(hex.replace("a003020102020105", "a003020102020185"), "hex")])).toThrow(
    "negative serial",
  );
});

test("records that come without end are read in many turns, all of them", async () => {
  let left = 2000;
  const source = new Readable({ read: () => void source.push(left-- > 0 ? Buffer.of(1) : null) });
  paceRecords(source);
  source.resume();
  await new Promise(setImmediate);
  expect(left).toBeGreaterThan(1000);
  await once(source, "end");
});

const named = (name: string): TlsConnect => caller({ cert: forge({ ...member, name }, root, [NAMES_LOOPBACK]) });

test("of several common names the last one has to be allowed", async () => {
  const { port } = await listenTls({ ...memberFiles(), allowedCommonNames: ["peer"] });
  expect(await askTls(port, named("other,peer"))).toBe("member");
  await expect(askTls(port, named("peer,other"))).rejects.toThrow();
});

/** Hexadecimal bytes behind their length. */
const sized = (hex: string): string => (hex.length / 2).toString(16).padStart(4, "0") + hex;

test.each([
  ["thousands of names", `002f${sized(sized("00023000".repeat(3000)))}`],
  ["thousands of keys", `0033${sized(sized("001d000100".repeat(4000)))}`],
])("a hello with %s is refused, also where no certificate is asked for", async (_name, extension) => {
  const { port, rejections } = await listenTls({ ...memberFiles(), trustedCaFile: undefined });
  const hello = `0100${sized(`0303${"00".repeat(33)}${sized("1301")}0100${sized(extension)}`)}`;
  connectPlain(port, "127.0.0.1")
    .on("error", () => undefined)
    .write(
      hello.replaceAll(/.{1,20000}/g, (part) => `160301${sized(part)}`),
      "hex",
    );
  await expect.poll(() => rejections).toEqual(["tls: handshake is too long"]);
});

test("a bad record ends its connection", async () => {
  const { port, ends } = await carelessPort({ ...memberFiles(), trustedCaFile: undefined });
  const far = connectPlain(port, "127.0.0.1").on("error", () => undefined);
  const way = await portOf(createPlainServer((near) => near.pipe(far, { end: false }).pipe(near)));
  const client = caller({})({ port: way, host: "127.0.0.1" }).on("error", () => undefined);
  await once(client, "data");
  far.write(Buffer.alloc(100));
  await expect.poll(() => ends).toHaveLength(1);
});

test("a key that can be factored opens nothing, whoever vouches for it", async () => {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 512 });
  const weak = { name: "root", privateKey, spki: publicKey.export({ type: "spki", format: "der" }) };
  const { port, rejections } = await listenTls(memberFiles());
  const options = { maxVersion: "TLSv1.2", ciphers: "DEFAULT@SECLEVEL=0", key: keyOf(weak) } as const;
  await expect(askTls(port, caller({ ...options, cert: forge(weak, root, [NAMES_LOOPBACK]) }))).rejects.toThrow();
  await expect.poll(() => rejections).toEqual([expect.stringContaining("512-bit keys are insecure")]);
});
