// oxlint-disable-next-line import/no-unassigned-import -- a dependency of x509 wants it loaded first
import "reflect-metadata";
import type { webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";
import { RSA } from "./certificates.ts";

const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
const { keyCertSign, digitalSignature, keyEncipherment, dataEncipherment } = x509.KeyUsageFlags;
const ECDSA = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const HOUR_MS = 3_600_000;
const ANY_PURPOSE = "2.5.29.37.0";
const NAME_CONSTRAINTS = "2.5.29.30";

/** A certificate with its key. */
export interface Made {
  readonly certificate: x509.X509Certificate;
  readonly keys: webcrypto.CryptoKeyPair;
}

/** Its key in PEM. */
export async function keyText({ keys }: Made): Promise<string> {
  return x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
}

interface Wish {
  /** Who signs; itself, if nobody is named. */
  readonly by?: Made;
  /** Whom it says that it is from, if that is not who signs. */
  readonly issuer?: string;
  readonly subject?: string;
  /** Undefined: it does not say whether it is an authority. */
  readonly isAuthority?: boolean | undefined;
  readonly pathLength?: number;
  readonly usage?: number;
  readonly purposes?: readonly string[];
  /** Hours from now. */
  readonly from?: number;
  readonly to?: number;
  readonly hosts?: readonly string[];
  readonly hash?: string;
  readonly key?: typeof ECDSA | typeof RSA;
  readonly keys?: webcrypto.CryptoKeyPair;
  readonly more?: readonly x509.Extension[];
}

let count = 0;

async function signed(wish: Wish): Promise<Made> {
  const {
    by,
    subject = `CN=${String(++count)}`,
    isAuthority,
    from = -1,
    to = 24,
    hosts = [],
    hash = "SHA-256",
    key = ECDSA,
  } = wish;
  const keys = wish.keys ?? (await crypto.subtle.generateKey(key, true, ["sign", "verify"]));
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const), value }));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: (++count).toString(16).padStart(4, "0"),
    subject,
    issuer: wish.issuer ?? by?.certificate.subject ?? subject,
    notBefore: new Date(Date.now() + from * HOUR_MS),
    notAfter: new Date(Date.now() + to * HOUR_MS),
    signingAlgorithm: { ...ECDSA, hash },
    publicKey: keys.publicKey,
    signingKey: (by?.keys ?? keys).privateKey,
    extensions: [
      ...(isAuthority === undefined ? [] : [new x509.BasicConstraintsExtension(isAuthority, wish.pathLength, true)]),
      ...(wish.usage === undefined ? [] : [new x509.KeyUsagesExtension(wish.usage, true)]),
      ...(wish.purposes ? [new x509.ExtendedKeyUsageExtension([...wish.purposes])] : []),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      ...(wish.more ?? []),
    ],
  });
  return { certificate, keys };
}

const authority = (wish: Wish = {}): Promise<Made> => signed({ isAuthority: true, usage: keyCertSign, ...wish });
const member = (by: Made | undefined, wish: Wish = {}): Promise<Made> =>
  signed({ ...(by && { by }), hosts: ["localhost", "127.0.0.1"], ...wish });

/** One chain: the certificate that is shown, those that are sent with it, and those that the other side trusts. */
export interface Chain {
  readonly own: Made;
  readonly sent: readonly Made[];
  readonly trusted: readonly Made[];
}

export interface CertificateCase {
  readonly name: string;
  /** Whether Go, and so every member of etcd, lets in a client that shows it. */
  readonly asClient: boolean;
  /** Whether Go goes on with a server that shows it. */
  readonly asServer: boolean;
  readonly make: () => Promise<Chain>;
}

/** An authority, perhaps one between, and what it vouches for. */
async function under(root: Wish, leaf: Wish = {}): Promise<Chain> {
  const top = await authority(root);
  return { own: await member(top, leaf), sent: [], trusted: [top] };
}

async function between(middle: Wish, { root = {}, leaf = {} }: { root?: Wish; leaf?: Wish } = {}): Promise<Chain> {
  const top = await authority(root);
  const link = await authority({ by: top, ...middle });
  return { own: await member(link, leaf), sent: [link], trusted: [top] };
}

const unknownExtension = (isCritical: boolean): x509.Extension =>
  new x509.Extension("1.2.3.4.5", isCritical, Uint8Array.of(5, 0).buffer);

/** `keyid` that nobody has. */
const foreignKeyId = new x509.AuthorityKeyIdentifierExtension("00112233445566778899aabbccddeeff00112233");

function der(tag: number, content: Buffer): Buffer {
  return Buffer.concat([Buffer.from([tag, content.length]), content]);
}

/** Constraints for hosts, as DER: permitted or excluded subtrees with one name each. */
function constraints(kind: "permitted" | "excluded", ...names: readonly (readonly [tag: number, bytes: Buffer])[]) {
  const subtrees = Buffer.concat(names.map(([tag, bytes]) => der(0x30, der(tag, bytes))));
  const value = der(0x30, der(kind === "permitted" ? 0xa0 : 0xa1, subtrees));
  return new x509.Extension(NAME_CONSTRAINTS, true, Uint8Array.from(value).buffer);
}

const host = (name: string): readonly [number, Buffer] => [0x82, Buffer.from(name)];
const network = (...bytes: readonly number[]): readonly [number, Buffer] => [0x87, Buffer.from(bytes)];
const loopback = network(127, 0, 0, 0, 255, 0, 0, 0);

const both = (name: string, isGood: boolean, make: () => Promise<Chain>): CertificateCase => ({
  name,
  asClient: isGood,
  asServer: isGood,
  make,
});

/** Chains as installations and attackers have them, each with an authority of its own. */
export const CERTIFICATE_CASES: readonly CertificateCase[] = [
  both("an authority and what it vouches for", true, () => under({})),
  both("a key for encipherment alone", true, () => under({}, { usage: keyEncipherment | dataEncipherment })),
  both("a key for signing certificates alone", true, () => under({}, { usage: keyCertSign })),
  both("a key identifier that does not fit", true, () => under({}, { more: [foreignKeyId] })),
  { name: "a server's purpose", asClient: false, asServer: true, make: () => under({}, { purposes: [serverAuth] }) },
  { name: "a client's purpose", asClient: true, asServer: false, make: () => under({}, { purposes: [clientAuth] }) },
  both("any purpose", true, () => under({}, { purposes: [ANY_PURPOSE] })),
  both("a purpose of somebody else's", false, () => under({}, { purposes: ["1.2.3.4"] })),
  both("a date that has passed", false, () => under({}, { from: -2, to: -1 })),
  both("a date to come", false, () => under({}, { from: 1 })),
  both("an authority whose date has passed", false, () => under({ from: -2, to: -1 })),
  both("an authority between", true, () => between({})),
  both("an authority between whose date has passed", false, () => between({ from: -2, to: -1 })),
  both("an authority between that is not sent", false, async () => ({ ...(await between({})), sent: [] })),
  both("an authority between that is trusted without its root", true, async () => {
    const chain = await between({});
    return { ...chain, sent: [], trusted: chain.sent };
  }),
  both("authorities between in the wrong order, and a stranger's", true, async () => {
    const top = await authority();
    const one = await authority({ by: top });
    const two = await authority({ by: one });
    return { own: await member(two), sent: [await authority(), one, two], trusted: [top] };
  }),
  both("a certificate that is trusted itself", true, async () => {
    const own = await member(undefined);
    return { own, sent: [], trusted: [own] };
  }),
  both("a certificate that vouches for itself", false, async () => ({
    own: await member(undefined),
    sent: [],
    trusted: [],
  })),
  both("a member's certificate that vouches for another", false, () => between({ isAuthority: false })),
  both("a certificate between that does not say whether it is an authority", false, () =>
    between({ isAuthority: undefined }),
  ),
  both("a trusted certificate that does not say whether it is an authority", false, () =>
    under({ isAuthority: undefined }),
  ),
  both("an authority between whose key may not sign certificates", false, () => between({ usage: digitalSignature })),
  both("an authority whose key may not sign certificates", false, () => under({ usage: digitalSignature })),
  both("an authority that wants none between, and has one", false, () => between({}, { root: { pathLength: 0 } })),
  both("an authority that wants one between, and has one", true, () => between({}, { root: { pathLength: 1 } })),
  {
    name: "an authority between for servers only",
    asClient: false,
    asServer: true,
    make: () => between({ purposes: [serverAuth] }),
  },
  both("a short RSA key", true, () => under({}, { key: { ...RSA, modulusLength: 1024 } })),
  both("somebody else's signature under the authority's name", false, async () => {
    const top = await authority();
    const impostor = await authority({ subject: top.certificate.subject });
    return { own: await member(impostor), sent: [], trusted: [top] };
  }),
  both("an impostor that is sent under the authority's name", false, async () => {
    const top = await authority();
    const impostor = await authority({ subject: top.certificate.subject });
    return { own: await member(impostor), sent: [impostor], trusted: [top] };
  }),
  both("two authorities of one name", true, async () => {
    const first = await authority();
    const second = await authority({ subject: first.certificate.subject });
    return { own: await member(second), sent: [], trusted: [first, second] };
  }),
  both("the authority's signature under another name", false, async () => {
    const top = await authority();
    return { own: await member(top, { issuer: "CN=nobody" }), sent: [], trusted: [top] };
  }),
  both("two authorities that have signed each other", true, async () => {
    const first = await authority();
    const second = await authority({ by: first });
    const crossed = await authority({ by: second, subject: first.certificate.subject, keys: first.keys });
    return { own: await member(second), sent: [], trusted: [second, crossed] };
  }),
  both("an authority between that is sent after its expired twin", true, async () => {
    const top = await authority();
    const link = await authority({ by: top });
    const twin = await authority({ by: top, subject: link.certificate.subject, keys: link.keys, from: -3, to: -2 });
    return { own: await member(link), sent: [twin, link], trusted: [top] };
  }),
  both("a signature with SHA-1", false, () => under({}, { hash: "SHA-1" })),
  both("a demand that nobody knows", false, () => under({}, { more: [unknownExtension(true)] })),
  both("a remark that nobody knows", true, () => under({}, { more: [unknownExtension(false)] })),
  both("a demand of an authority that nobody knows", false, () => under({ more: [unknownExtension(true)] })),
  both("an authority for these hosts", true, () =>
    under({ more: [constraints("permitted", host("localhost"), loopback)] }),
  ),
  both("an authority for other hosts", false, () => under({ more: [constraints("permitted", host("example.org"))] })),
  both("an authority for other addresses", false, () =>
    under({ more: [constraints("permitted", network(10, 0, 0, 0, 255, 0, 0, 0))] }),
  ),
  both("an authority for all but these hosts", false, () =>
    under({ more: [constraints("excluded", host("localhost"))] }),
  ),
  both("an authority for all but others", true, () => under({ more: [constraints("excluded", host("example.org"))] })),
];
