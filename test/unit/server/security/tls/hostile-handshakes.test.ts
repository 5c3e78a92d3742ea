import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect as connectPlain, createServer as createPlainServer, type AddressInfo, type Server } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext, createServer, type SecureContextOptions } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { paceRecords } from "#/server/security/tls/pace-records.ts";
import { readPresentedChain } from "#/server/security/x509/presented-chain.ts";
import { clientTls, type TlsConnect, type TlsFiles } from "#/server/security/tls/tls-files.ts";
import {
  compressedKey,
  der,
  forge,
  CA_EXTENSION,
  LOOPBACK_SAN_EXTENSION,
  customCurveKey,
} from "#/test/support/tls/forged-certificates.ts";
import {
  BROKEN_PURPOSES,
  party,
  extensionWithText,
  RELATIVE_CRL,
  rsaKey,
  type Party,
} from "#/test/support/tls/forged-certificates.ts";
import { errorIgnoringPort } from "#/test/support/tls/error-ignoring-port.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { requestOverTls, listenTls } from "#/test/support/tls/tls-port.ts";

const [root, upperIntermediate, lowerIntermediate] = [party("authority"), party("upper"), party("lower")];
const [member, attacker] = [party("member"), party("root")];
const ROOT_CERTIFICATE = forge(root, root, [CA_EXTENSION]);
const VALID_CERTIFICATE = forge(member, root, [LOOPBACK_SAN_EXTENSION]);
const OUT_OF_ORDER_CHAIN =
  forge(member, lowerIntermediate, [LOOPBACK_SAN_EXTENSION]) +
  forge(upperIntermediate, root, [CA_EXTENSION]) +
  forge(lowerIntermediate, upperIntermediate, [CA_EXTENSION]);

const privateKeyPem = ({ privateKey }: Party): string => privateKey.export({ type: "pkcs8", format: "pem" });
const chainWithExtraKey = (spki: Buffer): string =>
  VALID_CERTIFICATE + forge({ ...attacker, spki }, attacker, [CA_EXTENSION]);

function memberFiles(trusted = ROOT_CERTIFICATE): TlsFiles {
  const folder = tempFolder();
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  return {
    certFile: file("cert", VALID_CERTIFICATE),
    keyFile: file("key", privateKeyPem(member)),
    trustedCaFile: file("ca", trusted),
  };
}

function createClient(options: SecureContextOptions): TlsConnect {
  const secureContext = createSecureContext({ key: privateKeyPem(member), ...options });
  return (target) => connect({ ...target, secureContext, rejectUnauthorized: false });
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/**
 * Starts a TCP proxy in front of `port`. The proxy forwards the client's bytes in small pieces. Returns the proxy's
 * port.
 */
function startFragmentingProxy(port: number): Promise<number> {
  return listen(
    createPlainServer((downstream) => {
      const upstream = connectPlain({ port, host: "127.0.0.1", noDelay: true });
      upstream.on("error", () => downstream.destroy()).pipe(downstream);
      const forward = async (): Promise<void> => {
        for await (const chunk of downstream as AsyncIterable<Buffer>)
          for (let offset = 0; offset < chunk.length; offset += 47)
            await sleep(5, upstream.write(chunk.subarray(offset, offset + 47)));
      };
      forward().catch(() => upstream.destroy());
    }),
  );
}

const HOSTILE_CHAINS = [
  [
    "a forged certificate that embeds a valid one",
    attacker,
    forge(attacker, attacker, [extensionWithText(VALID_CERTIFICATE)]),
    "unknown authority",
  ],
  [
    "a key with a compressed elliptic curve point",
    member,
    chainWithExtraKey(compressedKey()),
    "unsupported public key",
  ],
  ["an RSA key with a huge exponent", member, chainWithExtraKey(rsaKey(384, 384)), "unsupported public key"],
  ["an RSA key with a huge modulus", member, chainWithExtraKey(rsaKey(2048, 3)), "unsupported public key"],
  [
    "a relative CRL distribution point",
    member,
    VALID_CERTIFICATE + forge(upperIntermediate, upperIntermediate, [RELATIVE_CRL]),
    "distribution point",
  ],
  [
    "hundreds of names",
    member,
    VALID_CERTIFICATE + forge(party("a,".repeat(400)), upperIntermediate, [CA_EXTENSION]),
    "only the certificate and its issuers",
  ],
  [
    "thousands of subject alternative names",
    member,
    forge(member, root, [der(0x30, der(6, "551d11"), der(4, der(0x30, "820161".repeat(5000))))]),
    "too many names",
  ],
  [
    "too many certificates",
    member,
    VALID_CERTIFICATE + ROOT_CERTIFICATE.repeat(17),
    "only the certificate and its issuers",
  ],
  [
    "oversized certificates",
    member,
    VALID_CERTIFICATE + forge(upperIntermediate, upperIntermediate, [extensionWithText("x".repeat(30_000))]),
    "only the certificate and its issuers",
  ],
] as const;

describe.each(["TLSv1.2", "TLSv1.3"] as const)("%s", (maxVersion) => {
  test.each(HOSTILE_CHAINS)("rejects a client that presents %s", async (_name, owner, cert, message) => {
    const { port, rejections } = await listenTls(memberFiles());
    await expect(requestOverTls(port, createClient({ maxVersion, cert, key: privateKeyPem(owner) }))).rejects.toThrow();
    await expect.poll(() => rejections).toEqual([expect.stringContaining(message)]);
  });

  test.each(HOSTILE_CHAINS)("rejects a server that presents %s", async (_name, owner, cert, message) => {
    const port = await listen(
      createServer({ maxVersion, cert, key: privateKeyPem(owner) }, (socket) => socket.end("hello")),
    );
    await expect(requestOverTls(port, clientTls(memberFiles(), silentLogger))).rejects.toThrow(message);
  });

  test("rejects a key that would be slow to decode, and does not decode it", async () => {
    const { port } = await listenTls(memberFiles());
    const cert = chainWithExtraKey(customCurveKey());
    const start = process.threadCpuUsage();
    const hostile = createClient({ maxVersion, cert, ciphers: "DEFAULT@SECLEVEL=0" });
    const decoded = process.threadCpuUsage();
    await expect(requestOverTls(port, hostile)).rejects.toThrow();
    expect(process.threadCpuUsage(decoded).user).toBeLessThan((decoded.user - start.user) / 2);
  });

  test("accepts a valid chain that is split across small records and packets", async () => {
    const { port } = await listenTls(memberFiles());
    const validClient = createClient({ maxVersion, cert: OUT_OF_ORDER_CHAIN });
    const inSmallRecords: TlsConnect = (target) => {
      const socket = validClient(target);
      socket.setMaxSendFragment(512);
      return socket;
    };
    expect(await requestOverTls(await startFragmentingProxy(port), inSmallRecords)).toBe("member");
  });

  test("accepts a chain signed by the second of two intermediates with the same name", async () => {
    const cert =
      forge(member, upperIntermediate, [LOOPBACK_SAN_EXTENSION]) +
      forge(party(upperIntermediate.name), root, [CA_EXTENSION]) +
      forge(upperIntermediate, root, [CA_EXTENSION]);
    expect(
      await requestOverTls(
        await startFragmentingProxy((await listenTls(memberFiles())).port),
        createClient({ maxVersion, cert }),
      ),
    ).toBe("member");
  });

  test("rejects a client without a certificate before it sends any data", async () => {
    const { port, rejections } = await listenTls(memberFiles());
    createClient({ maxVersion })({ port, host: "127.0.0.1" }).on("error", () => undefined);
    await expect.poll(() => rejections).toEqual(["tls: client didn't provide a certificate"]);
  });

  test("accepts certificates from either of two CAs with the same name, even if the handshake is fragmented", async () => {
    const sameNameRoot = party(root.name);
    const { port } = await listenTls(memberFiles(ROOT_CERTIFICATE + forge(sameNameRoot, sameNameRoot, [CA_EXTENSION])));
    for (const issuer of [root, sameNameRoot])
      expect(
        await requestOverTls(
          await startFragmentingProxy(port),
          createClient({ maxVersion, cert: forge(member, issuer, [LOOPBACK_SAN_EXTENSION]) }),
        ),
      ).toBe("member");
  });
});

test.each<SecureContextOptions>([
  { ciphers: "TLS_AES_128_GCM_SHA256" },
  { ciphers: "TLS_AES_256_GCM_SHA384" },
  { ciphers: "TLS_CHACHA20_POLY1305_SHA256" },
  // The other side cannot use the first key share, so it requests a second ClientHello.
  { ecdhCurve: "ffdhe4096:P-384" },
])("verifies both client and server certificates with %o", async (options) => {
  const files = memberFiles();
  expect(
    await requestOverTls((await listenTls(files)).port, createClient({ ...options, cert: VALID_CERTIFICATE })),
  ).toBe("member");
  const server = createServer({ ...options, cert: VALID_CERTIFICATE, key: privateKeyPem(member) }, (socket) =>
    socket.resume().end("hello"),
  );
  expect(await requestOverTls(await listen(server), clientTls(files, silentLogger))).toBe("member");
});

test("rejects malformed extended key usages instead of allowing any usage", () => {
  const bytes = Buffer.from(forge(member, root, [BROKEN_PURPOSES]).replaceAll(/-.*-/g, ""), "base64");
  expect(() => readPresentedChain([bytes])).toThrow("invalid extended key usages");
});

test("a negative serial number is refused", () => {
  const hex = Buffer.from(VALID_CERTIFICATE.replaceAll(/-.*-/g, ""), "base64").toString("hex");
  expect(() => readPresentedChain([Buffer.from(hex.replace("a003020102020105", "a003020102020185"), "hex")])).toThrow(
    "negative serial",
  );
});

test("reads a long run of records completely, over several event-loop iterations", async () => {
  let remaining = 2000;
  const source = new Readable({ read: () => void source.push(remaining-- > 0 ? Buffer.of(1) : null) });
  paceRecords(source);
  source.resume();
  await new Promise(setImmediate);
  expect(remaining).toBeGreaterThan(1000);
  await once(source, "end");
});

const clientNamed = (name: string): TlsConnect =>
  createClient({ cert: forge({ ...member, name }, root, [LOOPBACK_SAN_EXTENSION]) });

test("checks the last of several common names against the allowed names", async () => {
  const { port } = await listenTls({ ...memberFiles(), allowedCommonNames: ["peer"] });
  expect(await requestOverTls(port, clientNamed("other,peer"))).toBe("member");
  await expect(requestOverTls(port, clientNamed("peer,other"))).rejects.toThrow();
});

/** Prefixes hex-encoded bytes with their 16-bit length. */
const withLength = (hex: string): string => (hex.length / 2).toString(16).padStart(4, "0") + hex;

test.each([
  ["thousands of names", `002f${withLength(withLength("00023000".repeat(3000)))}`],
  ["thousands of key shares", `0033${withLength(withLength("001d000100".repeat(4000)))}`],
])("rejects a ClientHello with %s, even if no client certificate is requested", async (_name, extension) => {
  const { port, rejections } = await listenTls({ ...memberFiles(), trustedCaFile: undefined });
  const hello = `0100${withLength(`0303${"00".repeat(33)}${withLength("1301")}0100${withLength(extension)}`)}`;
  connectPlain(port, "127.0.0.1")
    .on("error", () => undefined)
    .write(
      hello.replaceAll(/.{1,20000}/g, (part) => `160301${withLength(part)}`),
      "hex",
    );
  await expect.poll(() => rejections).toEqual(["tls: handshake is too long"]);
});

test("closes the connection after an invalid record", async () => {
  const { port, closeErrors } = await errorIgnoringPort({ ...memberFiles(), trustedCaFile: undefined });
  const upstream = connectPlain(port, "127.0.0.1").on("error", () => undefined);
  const proxyPort = await listen(
    createPlainServer((downstream) => downstream.pipe(upstream, { end: false }).pipe(downstream)),
  );
  const client = createClient({})({ port: proxyPort, host: "127.0.0.1" }).on("error", () => undefined);
  await once(client, "data");
  upstream.write(Buffer.alloc(100));
  await expect.poll(() => closeErrors).toHaveLength(1);
});

test("rejects a 512-bit RSA key even if a trusted CA signed it", async () => {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 512 });
  const weak = { name: "root", privateKey, spki: publicKey.export({ type: "spki", format: "der" }) };
  const { port, rejections } = await listenTls(memberFiles());
  const options = { maxVersion: "TLSv1.2", ciphers: "DEFAULT@SECLEVEL=0", key: privateKeyPem(weak) } as const;
  await expect(
    requestOverTls(port, createClient({ ...options, cert: forge(weak, root, [LOOPBACK_SAN_EXTENSION]) })),
  ).rejects.toThrow();
  await expect.poll(() => rejections).toEqual([expect.stringContaining("512-bit keys are insecure")]);
});
