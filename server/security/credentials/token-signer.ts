import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import { errors, jwtVerify, SignJWT } from "jose";
import type { Clock } from "../../lib/ports/clock.ts";
import type { TokenClaims, TokenSigner } from "../../lib/ports/token-signer.ts";

/**
 * The size of the cache of verified tokens. Verifying a signature on every request would cost more than a Put. Clients
 * that renew leases take turns, so a cache that is smaller than their number would never hit.
 */
const MAX_CACHED_TOKENS = 10_000;

/** JSON Web Signature algorithms (RFC 7518, RFC 8037) by the kind of key that they need. */
const SIGN_METHODS = {
  rsa: ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"],
  ec: ["ES256", "ES384", "ES512"],
  ed25519: ["EdDSA"],
  secret: ["HS256", "HS384", "HS512"],
} as const;
type KeyKind = keyof typeof SIGN_METHODS;

/** The keys and the lifetime of signed tokens. The names follow etcd's `--auth-token jwt,…`. */
export interface SignedTokenOptions {
  readonly signMethod: string;
  readonly publicKeyFile: string | undefined;
  readonly privateKeyFile: string | undefined;
  readonly ttlMs: number;
  /** Defaults to `MAX_CACHED_TOKENS`. */
  readonly maxCachedTokens?: number;
}

/** Thrown if the keys for signed tokens are unusable. The message explains what to fix. */
export class TokenKeyError extends Error {
  override readonly name = "TokenKeyError";
}

interface Keys {
  readonly sign: KeyObject | Uint8Array | undefined;
  readonly verify: KeyObject | Uint8Array;
}

interface CachedToken {
  readonly claims: TokenClaims;
  /** Undefined if the token never expires. */
  readonly expirySeconds: number | undefined;
}

/** Signs and verifies auth tokens as JSON Web Tokens (RFC 7519) with etcd's claims: username, revision and exp. */
export class JwtSigner implements TokenSigner {
  readonly #method: string;
  readonly #keys: Keys;
  readonly #ttlMs: number;
  readonly #maxCachedTokens: number;
  readonly #clock: Clock;
  /** The verified tokens. The oldest entry is evicted first. */
  readonly #cache = new Map<string, CachedToken>();

  private constructor(options: SignedTokenOptions, keys: Keys, clock: Clock) {
    this.#method = options.signMethod;
    this.#keys = keys;
    this.#ttlMs = options.ttlMs;
    this.#maxCachedTokens = options.maxCachedTokens ?? MAX_CACHED_TOKENS;
    this.#clock = clock;
  }

  /** Reads the key files and tests the keys. Rejects with a TokenKeyError if they are unusable. */
  static async open(options: SignedTokenOptions, clock: Clock): Promise<JwtSigner> {
    const signer = new JwtSigner(options, readKeys(options), clock);
    try {
      await signer.#verifySignature(await signer.#createTestToken());
    } catch (error) {
      throw new TokenKeyError(`the key cannot be used for ${options.signMethod}: ${(error as Error).message}`, {
        cause: error,
      });
    }
    return signer;
  }

  get canSign(): boolean {
    return this.#keys.sign !== undefined;
  }

  async sign({ username, revision }: TokenClaims): Promise<string> {
    const { sign } = this.#keys;
    if (!sign) throw new TokenKeyError("cannot sign tokens without a private key; set priv-key in --auth-token");
    return new SignJWT({ username, revision })
      .setProtectedHeader({ alg: this.#method, typ: "JWT" })
      .setExpirationTime(Math.floor((this.#clock.unixMs() + this.#ttlMs) / 1000))
      .sign(sign);
  }

  verify(token: string): TokenClaims | undefined | Promise<TokenClaims | undefined> {
    const cached = this.#cache.get(token);
    if (!cached) return this.#verifySignature(token);
    if (cached.expirySeconds === undefined || cached.expirySeconds > this.#clock.unixMs() / 1000) return cached.claims;
    this.#cache.delete(token);
    return undefined;
  }

  /** Creates a token for testing the keys. Without a private key, the token has an invalid signature. */
  async #createTestToken(): Promise<string> {
    if (this.canSign) return this.sign({ username: "", revision: 0 });
    return `${encodeSegment({ alg: this.#method })}.${encodeSegment({})}.AAAA`;
  }

  async #verifySignature(token: string): Promise<TokenClaims | undefined> {
    try {
      const options = { algorithms: [this.#method], currentDate: new Date(this.#clock.unixMs()) };
      const { payload } = await jwtVerify(token, this.#keys.verify, options);
      const { username, revision, exp: expirySeconds } = payload;
      if (typeof username !== "string" || typeof revision !== "number") return undefined;
      const claims = { username, revision: Math.trunc(revision) };
      this.#addToCache(token, { claims, expirySeconds });
      return claims;
    } catch (error) {
      // An invalid token is a client error. Any other error is a bug.
      if (error instanceof errors.JOSEError) return undefined;
      throw error;
    }
  }

  #addToCache(token: string, cached: CachedToken): void {
    this.#cache.set(token, cached);
    if (this.#cache.size <= this.#maxCachedTokens) return;
    for (const oldest of this.#cache.keys()) {
      this.#cache.delete(oldest);
      break;
    }
  }
}

/** Encodes a token's header or payload. */
function encodeSegment(json: object): string {
  return Buffer.from(JSON.stringify(json)).toString("base64url");
}

function readKeys({ signMethod, publicKeyFile, privateKeyFile }: SignedTokenOptions): Keys {
  const kind = keyKindForMethod(signMethod);
  const privateKeyBytes = privateKeyFile === undefined ? undefined : readKeyFile(privateKeyFile);
  if (kind === "secret") {
    if (!privateKeyBytes || privateKeyBytes.length === 0)
      throw new TokenKeyError(`priv-key must name a file that holds the secret for ${signMethod}`);
    return { sign: privateKeyBytes, verify: privateKeyBytes };
  }
  const sign = privateKeyBytes && parseKey(() => createPrivateKey(privateKeyBytes), privateKeyFile, kind);
  const pem = publicKeyFile === undefined ? undefined : readKeyFile(publicKeyFile);
  const verify = pem && parseKey(() => createPublicKey(pem), publicKeyFile, kind);
  if (!sign) {
    if (!verify) throw new TokenKeyError(`${signMethod} needs a key: set priv-key or pub-key to a key file`);
    return { sign, verify };
  }
  const derivedPublicKey = createPublicKey(sign);
  if (verify && !verify.equals(derivedPublicKey)) throw new TokenKeyError("pub-key and priv-key are not a key pair");
  return { sign, verify: derivedPublicKey };
}

function keyKindForMethod(method: string): KeyKind {
  for (const [kind, methods] of Object.entries(SIGN_METHODS)) {
    if (methods.some((candidate) => candidate === method)) return kind as KeyKind;
  }
  const all = Object.values(SIGN_METHODS).flat().join(", ");
  throw new TokenKeyError(`sign-method is ${JSON.stringify(method)}: it must be one of ${all}`);
}

function readKeyFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new TokenKeyError(`cannot read the key file ${path}: ${(error as Error).message}`, { cause: error });
  }
}

function parseKey(parse: () => KeyObject, path: string | undefined, kind: KeyKind): KeyObject {
  let key: KeyObject;
  try {
    key = parse();
  } catch (error) {
    throw new TokenKeyError(`the file ${String(path)} contains no unencrypted PEM key`, {
      cause: error,
    });
  }
  if (key.asymmetricKeyType === kind) return key;
  throw new TokenKeyError(
    `the key in ${String(path)} is of type ${String(key.asymmetricKeyType)}, but ${kind} is required`,
  );
}
