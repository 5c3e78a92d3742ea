import { createHmac, generateKeyPairSync, type KeyObject } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { JwtSigner, TokenKeyError, type SignedTokenOptions } from "#/server/security/credentials/token-signer.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const TTL_MS = 300_000;
const CLAIMS = { username: "alice", revision: 7 };

interface KeyPair {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const KEY_PAIRS = {
  rsa: generateKeyPairSync("rsa", { modulusLength: 2048 }),
  p256: generateKeyPairSync("ec", { namedCurve: "P-256" }),
  p384: generateKeyPairSync("ec", { namedCurve: "P-384" }),
  p521: generateKeyPairSync("ec", { namedCurve: "P-521" }),
  ed25519: generateKeyPairSync("ed25519"),
} satisfies Record<string, KeyPair>;

type PemEncoding = "pkcs8" | "pkcs1" | "sec1";

function writeKeyFiles(
  pair: KeyPair,
  encoding: PemEncoding = "pkcs8",
): { readonly privateKeyFile: string; readonly publicKeyFile: string } {
  const folder = tempFolder();
  const privateKeyFile = join(folder, "private.pem");
  const publicKeyFile = join(folder, "public.pem");
  writeFileSync(privateKeyFile, pair.privateKey.export({ type: encoding as "pkcs8", format: "pem" }));
  const publicEncoding = encoding === "pkcs1" ? "pkcs1" : "spki";
  writeFileSync(publicKeyFile, pair.publicKey.export({ type: publicEncoding as "spki", format: "pem" }));
  return { privateKeyFile, publicKeyFile };
}

function secretFile(secret: string): string {
  const path = join(tempFolder(), "secret");
  writeFileSync(path, secret);
  return path;
}

function openSigner(options: Partial<SignedTokenOptions>, clock = new ManualClock()): Promise<JwtSigner> {
  const all = { signMethod: "", publicKeyFile: undefined, privateKeyFile: undefined, ttlMs: TTL_MS, ...options };
  return JwtSigner.open(all, clock);
}

function decodeSegment(token: string, index: number): unknown {
  return JSON.parse(Buffer.from(token.split(".")[index]!, "base64url").toString());
}

test.each<[method: string, pair: keyof typeof KEY_PAIRS, encoding?: PemEncoding]>([
  ["RS256", "rsa"],
  ["RS384", "rsa", "pkcs1"],
  ["RS512", "rsa"],
  ["PS256", "rsa"],
  ["PS384", "rsa"],
  ["PS512", "rsa"],
  ["ES256", "p256"],
  ["ES256", "p256", "sec1"],
  ["ES384", "p384"],
  ["ES512", "p521"],
  ["EdDSA", "ed25519"],
])(
  "%s: a member with only the public key verifies a token that another member signed",
  async (signMethod, pair, encoding) => {
    const { privateKeyFile, publicKeyFile } = writeKeyFiles(KEY_PAIRS[pair], encoding);
    const clock = new ManualClock();
    const signer = await openSigner({ signMethod, privateKeyFile, publicKeyFile }, clock);
    const token = await signer.sign(CLAIMS);
    expect(decodeSegment(token, 0)).toEqual({ alg: signMethod, typ: "JWT" });
    expect(decodeSegment(token, 1)).toEqual({ ...CLAIMS, exp: Math.floor((clock.nowMs + TTL_MS) / 1000) });
    const verifier = await openSigner({ signMethod, publicKeyFile }, clock);
    expect([signer.canSign, verifier.canSign]).toEqual([true, false]);
    expect(await verifier.verify(token)).toEqual(CLAIMS);
    expect(await signer.verify(token)).toEqual(CLAIMS);
    expect(await verifier.verify(`${token.slice(0, -8)}AAAAAAAA`)).toBe(undefined);
  },
);

test.each(["HS256", "HS384", "HS512"])("%s signs with a secret", async (signMethod) => {
  const signer = await openSigner({ signMethod, privateKeyFile: secretFile("a secret that nobody knows") });
  expect(await signer.verify(await signer.sign(CLAIMS))).toEqual(CLAIMS);
  const other = await openSigner({ signMethod, privateKeyFile: secretFile("another secret, also unknown") });
  expect(await other.verify(await signer.sign(CLAIMS))).toBe(undefined);
});

test("a token expires after its TTL, even if it is cached", async () => {
  const clock = new ManualClock();
  const signer = await openSigner({ signMethod: "EdDSA", ...writeKeyFiles(KEY_PAIRS.ed25519) }, clock);
  const token = await signer.sign(CLAIMS);
  expect(await signer.verify(token)).toEqual(CLAIMS);
  clock.advance(TTL_MS - 1000);
  // The result is synchronous, because the signature of a cached token is not verified again.
  expect(signer.verify(token)).toEqual(CLAIMS);
  clock.advance(2000);
  expect(await signer.verify(token)).toBe(undefined);
  expect(await signer.verify(token)).toBe(undefined);
});

function encodeSegment(value: unknown): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}

function buildToken(header: object, payload: unknown, secret: string): string {
  const text = `${encodeSegment(header)}.${encodeSegment(payload)}`;
  return `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
}

test.each<[what: string, token: string, isValid: boolean]>([
  [
    "accepts a token in etcd's format",
    buildToken({ alg: "HS256", typ: "JWT" }, { exp: 2_000_000_000, revision: 7, username: "alice" }, "s"),
    true,
  ],
  ["accepts a token without an expiry", buildToken({ alg: "HS256" }, CLAIMS, "s"), true],
  ["rejects a token with a different algorithm", buildToken({ alg: "HS384" }, CLAIMS, "s"), false],
  ["rejects a token with the algorithm none", buildToken({ alg: "none" }, CLAIMS, "s"), false],
  ["rejects a token without a username", buildToken({ alg: "HS256" }, { revision: 7 }, "s"), false],
  ["rejects a token without a revision", buildToken({ alg: "HS256" }, { username: "alice" }, "s"), false],
  [
    "rejects a token whose revision is a string",
    buildToken({ alg: "HS256" }, { username: "alice", revision: "7" }, "s"),
    false,
  ],
  ["rejects an expired token", buildToken({ alg: "HS256" }, { ...CLAIMS, exp: 999 }, "s"), false],
  [
    "rejects a token that is not valid yet",
    buildToken({ alg: "HS256" }, { ...CLAIMS, nbf: 2_000_000_000 }, "s"),
    false,
  ],
  ["rejects a token whose expiry is a string", buildToken({ alg: "HS256" }, { ...CLAIMS, exp: "x" }, "s"), false],
  ["rejects a token whose payload is not an object", buildToken({ alg: "HS256" }, 7, "s"), false],
  ["rejects a token signed with a different secret", buildToken({ alg: "HS256" }, CLAIMS, "t"), false],
  ["rejects a string that is not a token", "abc", false],
  ["rejects a simple token", "abcdefghijklmnop.7", false],
  ["rejects an empty string", "", false],
])("%s", async (_, token, isValid) => {
  const signer = await openSigner({ signMethod: "HS256", privateKeyFile: secretFile("s") });
  expect(await signer.verify(token)).toEqual(isValid ? CLAIMS : undefined);
});

/** Asserts that opening a signer fails with a `TokenKeyError`, and returns its message. */
async function openErrorMessage(options: Partial<SignedTokenOptions>): Promise<string> {
  const error: unknown = await openSigner(options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(TokenKeyError);
  return (error as Error).message;
}

test("rejects unusable keys at startup with an actionable message", async () => {
  const { privateKeyFile } = writeKeyFiles(KEY_PAIRS.rsa);
  const ec = writeKeyFiles(KEY_PAIRS.p256);
  const weak = writeKeyFiles(generateKeyPairSync("rsa", { modulusLength: 1024 }));
  expect(await openErrorMessage({ signMethod: "XX256" })).toMatch(/^sign-method is "XX256": it must be one of RS256, /);
  expect(await openErrorMessage({ signMethod: "RS256" })).toBe(
    "RS256 needs a key: set priv-key or pub-key to a key file",
  );
  expect(await openErrorMessage({ signMethod: "HS256" })).toBe(
    "priv-key must name a file that holds the secret for HS256",
  );
  expect(await openErrorMessage({ signMethod: "HS256", privateKeyFile: secretFile("") })).toMatch(
    /the secret for HS256$/,
  );
  expect(await openErrorMessage({ signMethod: "RS256", privateKeyFile: "/nowhere" })).toMatch(
    /^cannot read the key file \/nowhere/,
  );
  expect(await openErrorMessage({ signMethod: "RS256", privateKeyFile: secretFile("x") })).toMatch(
    /contains no unencrypted PEM key/,
  );
  expect(await openErrorMessage({ signMethod: "RS256", ...ec })).toMatch(/is of type ec, but rsa is required$/);
  expect(await openErrorMessage({ signMethod: "ES256", ...ec, privateKeyFile })).toMatch(
    /is of type rsa, but ec is required$/,
  );
  expect(
    await openErrorMessage({
      signMethod: "ES256",
      ...ec,
      publicKeyFile: writeKeyFiles(generateKeyPairSync("ec", { namedCurve: "P-256" })).publicKeyFile,
    }),
  ).toBe("pub-key and priv-key are not a key pair");
  expect(await openErrorMessage({ signMethod: "ES384", ...ec })).toMatch(/^the key cannot be used for ES384: /);
  expect(await openErrorMessage({ signMethod: "ES384", publicKeyFile: ec.publicKeyFile })).toMatch(
    /^the key cannot be used for ES384: /,
  );
  expect(await openErrorMessage({ signMethod: "RS256", ...weak })).toMatch(/^the key cannot be used for RS256: /);
});

test("cannot sign without a private key", async () => {
  const { publicKeyFile } = writeKeyFiles(KEY_PAIRS.ed25519);
  const signer = await openSigner({ signMethod: "EdDSA", publicKeyFile });
  await expect(signer.sign(CLAIMS)).rejects.toThrow("cannot sign tokens without a private key");
});

test("caches the last verified tokens", async () => {
  const signer = await openSigner({ signMethod: "HS256", privateKeyFile: secretFile("s"), maxCachedTokens: 3 });
  const tokens = await Promise.all(
    Array.from({ length: 4 }, (_, revision) => signer.sign({ username: "alice", revision })),
  );
  for (const token of tokens) await signer.verify(token);
  expect(signer.verify(tokens[1]!)).toEqual({ username: "alice", revision: 1 });
  expect(signer.verify(tokens[0]!)).toBeInstanceOf(Promise);
});
