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
export interface CertificateWithKey {
  readonly certificate: x509.X509Certificate;
  readonly keys: webcrypto.CryptoKeyPair;
}

/** Returns the certificate's private key in PEM. */
export async function privateKeyPem({ keys }: CertificateWithKey): Promise<string> {
  return x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
}

interface CertificateOptions {
  /** The certificate that signs this one. Without it, the certificate is self-signed. */
  readonly signer?: CertificateWithKey;
  /** The issuer name to put in the certificate, if it differs from the signer's subject. */
  readonly issuer?: string;
  readonly subject?: string;
  /** If undefined, the certificate has no basic constraints extension. */
  readonly isCA?: boolean | undefined;
  readonly pathLength?: number;
  readonly usage?: number;
  readonly purposes?: readonly string[];
  /** The start of the validity period, in hours from now. `to` is its end. */
  readonly from?: number;
  readonly to?: number;
  readonly hosts?: readonly string[];
  readonly hash?: string;
  readonly key?: typeof ECDSA | typeof RSA;
  readonly keys?: webcrypto.CryptoKeyPair;
  readonly extraExtensions?: readonly x509.Extension[];
}

let count = 0;

async function createCertificate(options: CertificateOptions): Promise<CertificateWithKey> {
  const {
    signer,
    subject = `CN=${String(++count)}`,
    isCA,
    from = -1,
    to = 24,
    hosts = [],
    hash = "SHA-256",
    key = ECDSA,
  } = options;
  const keys = options.keys ?? (await crypto.subtle.generateKey(key, true, ["sign", "verify"]));
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const), value }));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: (++count).toString(16).padStart(4, "0"),
    subject,
    issuer: options.issuer ?? signer?.certificate.subject ?? subject,
    notBefore: new Date(Date.now() + from * HOUR_MS),
    notAfter: new Date(Date.now() + to * HOUR_MS),
    signingAlgorithm: { ...ECDSA, hash },
    publicKey: keys.publicKey,
    signingKey: (signer?.keys ?? keys).privateKey,
    extensions: [
      ...(isCA === undefined ? [] : [new x509.BasicConstraintsExtension(isCA, options.pathLength, true)]),
      ...(options.usage === undefined ? [] : [new x509.KeyUsagesExtension(options.usage, true)]),
      ...(options.purposes ? [new x509.ExtendedKeyUsageExtension([...options.purposes])] : []),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      ...(options.extraExtensions ?? []),
    ],
  });
  return { certificate, keys };
}

const createCA = (options: CertificateOptions = {}): Promise<CertificateWithKey> =>
  createCertificate({ isCA: true, usage: keyCertSign, ...options });
const createLeaf = (
  signer: CertificateWithKey | undefined,
  options: CertificateOptions = {},
): Promise<CertificateWithKey> =>
  createCertificate({ ...(signer && { signer }), hosts: ["localhost", "127.0.0.1"], ...options });

/**
 * A chain: the presented certificate, the certificates sent with it, and the certificates that the other side trusts.
 */
export interface Chain {
  readonly own: CertificateWithKey;
  readonly sent: readonly CertificateWithKey[];
  readonly trusted: readonly CertificateWithKey[];
}

export interface CertificateCase {
  readonly name: string;
  /** Whether Go, and therefore etcd, accepts a client that presents the chain. */
  readonly asClient: boolean;
  /** Whether Go accepts a server that presents the chain. */
  readonly asServer: boolean;
  readonly make: () => Promise<Chain>;
}

/** Creates a root CA and a leaf certificate that it signs directly. */
async function directChain(root: CertificateOptions, leaf: CertificateOptions = {}): Promise<Chain> {
  const rootCA = await createCA(root);
  return { own: await createLeaf(rootCA, leaf), sent: [], trusted: [rootCA] };
}

async function chainWithIntermediate(
  intermediateOptions: CertificateOptions,
  { root = {}, leaf = {} }: { root?: CertificateOptions; leaf?: CertificateOptions } = {},
): Promise<Chain> {
  const rootCA = await createCA(root);
  const intermediate = await createCA({ signer: rootCA, ...intermediateOptions });
  return { own: await createLeaf(intermediate, leaf), sent: [intermediate], trusted: [rootCA] };
}

const unknownExtension = (isCritical: boolean): x509.Extension =>
  new x509.Extension("1.2.3.4.5", isCritical, Uint8Array.of(5, 0).buffer);

/** An authority key identifier that matches no key. */
const foreignKeyId = new x509.AuthorityKeyIdentifierExtension("00112233445566778899aabbccddeeff00112233");

function der(tag: number, content: Buffer): Buffer {
  return Buffer.concat([Buffer.from([tag, content.length]), content]);
}

/** Builds a name constraints extension in DER, with one permitted or excluded subtree for each name. */
function constraints(kind: "permitted" | "excluded", ...names: readonly (readonly [tag: number, bytes: Buffer])[]) {
  const subtrees = Buffer.concat(names.map(([tag, bytes]) => der(0x30, der(tag, bytes))));
  const value = der(0x30, der(kind === "permitted" ? 0xa0 : 0xa1, subtrees));
  return new x509.Extension(NAME_CONSTRAINTS, true, Uint8Array.from(value).buffer);
}

const host = (name: string): readonly [number, Buffer] => [0x82, Buffer.from(name)];
const network = (...bytes: readonly number[]): readonly [number, Buffer] => [0x87, Buffer.from(bytes)];
const loopback = network(127, 0, 0, 0, 255, 0, 0, 0);

const caseForBothRoles = (name: string, isAccepted: boolean, make: () => Promise<Chain>): CertificateCase => ({
  name,
  asClient: isAccepted,
  asServer: isAccepted,
  make,
});

/** Chains that real installations or attackers may present. Each case creates its own CA. */
export const CERTIFICATE_CASES: readonly CertificateCase[] = [
  caseForBothRoles("an authority and what it vouches for", true, () => directChain({})),
  caseForBothRoles("a key for encipherment alone", true, () =>
    directChain({}, { usage: keyEncipherment | dataEncipherment }),
  ),
  caseForBothRoles("a key for signing certificates alone", true, () => directChain({}, { usage: keyCertSign })),
  caseForBothRoles("a key identifier that does not fit", true, () =>
    directChain({}, { extraExtensions: [foreignKeyId] }),
  ),
  {
    name: "a server's purpose",
    asClient: false,
    asServer: true,
    make: () => directChain({}, { purposes: [serverAuth] }),
  },
  {
    name: "a client's purpose",
    asClient: true,
    asServer: false,
    make: () => directChain({}, { purposes: [clientAuth] }),
  },
  caseForBothRoles("any purpose", true, () => directChain({}, { purposes: [ANY_PURPOSE] })),
  caseForBothRoles("a purpose of somebody else's", false, () => directChain({}, { purposes: ["1.2.3.4"] })),
  caseForBothRoles("a date that has passed", false, () => directChain({}, { from: -2, to: -1 })),
  caseForBothRoles("a date to come", false, () => directChain({}, { from: 1 })),
  caseForBothRoles("an authority whose date has passed", false, () => directChain({ from: -2, to: -1 })),
  caseForBothRoles("an authority between", true, () => chainWithIntermediate({})),
  caseForBothRoles("an authority between whose date has passed", false, () =>
    chainWithIntermediate({ from: -2, to: -1 }),
  ),
  caseForBothRoles("an authority between that is not sent", false, async () => ({
    ...(await chainWithIntermediate({})),
    sent: [],
  })),
  caseForBothRoles("an authority between that is trusted without its root", true, async () => {
    const chain = await chainWithIntermediate({});
    return { ...chain, sent: [], trusted: chain.sent };
  }),
  caseForBothRoles("authorities between in the wrong order, and a stranger's", true, async () => {
    const rootCA = await createCA();
    const upper = await createCA({ signer: rootCA });
    const lower = await createCA({ signer: upper });
    return { own: await createLeaf(lower), sent: [await createCA(), upper, lower], trusted: [rootCA] };
  }),
  caseForBothRoles("a certificate that is trusted itself", true, async () => {
    const own = await createLeaf(undefined);
    return { own, sent: [], trusted: [own] };
  }),
  caseForBothRoles("a certificate that vouches for itself", false, async () => ({
    own: await createLeaf(undefined),
    sent: [],
    trusted: [],
  })),
  caseForBothRoles("a member's certificate that vouches for another", false, () =>
    chainWithIntermediate({ isCA: false }),
  ),
  caseForBothRoles("a certificate between that does not say whether it is an authority", false, () =>
    chainWithIntermediate({ isCA: undefined }),
  ),
  caseForBothRoles("a trusted certificate that does not say whether it is an authority", false, () =>
    directChain({ isCA: undefined }),
  ),
  caseForBothRoles("an authority between whose key may not sign certificates", false, () =>
    chainWithIntermediate({ usage: digitalSignature }),
  ),
  caseForBothRoles("an authority whose key may not sign certificates", false, () =>
    directChain({ usage: digitalSignature }),
  ),
  caseForBothRoles("an authority that wants none between, and has one", false, () =>
    chainWithIntermediate({}, { root: { pathLength: 0 } }),
  ),
  caseForBothRoles("an authority that wants one between, and has one", true, () =>
    chainWithIntermediate({}, { root: { pathLength: 1 } }),
  ),
  {
    name: "an authority between for servers only",
    asClient: false,
    asServer: true,
    make: () => chainWithIntermediate({ purposes: [serverAuth] }),
  },
  caseForBothRoles("a short RSA key", true, () => directChain({}, { key: { ...RSA, modulusLength: 1024 } })),
  caseForBothRoles("somebody else's signature under the authority's name", false, async () => {
    const rootCA = await createCA();
    const impostor = await createCA({ subject: rootCA.certificate.subject });
    return { own: await createLeaf(impostor), sent: [], trusted: [rootCA] };
  }),
  caseForBothRoles("an impostor that is sent under the authority's name", false, async () => {
    const rootCA = await createCA();
    const impostor = await createCA({ subject: rootCA.certificate.subject });
    return { own: await createLeaf(impostor), sent: [impostor], trusted: [rootCA] };
  }),
  caseForBothRoles("two authorities of one name", true, async () => {
    const first = await createCA();
    const second = await createCA({ subject: first.certificate.subject });
    return { own: await createLeaf(second), sent: [], trusted: [first, second] };
  }),
  caseForBothRoles("the authority's signature under another name", false, async () => {
    const rootCA = await createCA();
    return { own: await createLeaf(rootCA, { issuer: "CN=nobody" }), sent: [], trusted: [rootCA] };
  }),
  caseForBothRoles("two authorities that have signed each other", true, async () => {
    const first = await createCA();
    const second = await createCA({ signer: first });
    const crossSigned = await createCA({ signer: second, subject: first.certificate.subject, keys: first.keys });
    return { own: await createLeaf(second), sent: [], trusted: [second, crossSigned] };
  }),
  caseForBothRoles("an authority between that is sent after its expired twin", true, async () => {
    const rootCA = await createCA();
    const intermediate = await createCA({ signer: rootCA });
    const expiredCopy = await createCA({
      signer: rootCA,
      subject: intermediate.certificate.subject,
      keys: intermediate.keys,
      from: -3,
      to: -2,
    });
    return { own: await createLeaf(intermediate), sent: [expiredCopy, intermediate], trusted: [rootCA] };
  }),
  caseForBothRoles("a signature with SHA-1", false, () => directChain({}, { hash: "SHA-1" })),
  caseForBothRoles("a demand that nobody knows", false, () =>
    directChain({}, { extraExtensions: [unknownExtension(true)] }),
  ),
  caseForBothRoles("a remark that nobody knows", true, () =>
    directChain({}, { extraExtensions: [unknownExtension(false)] }),
  ),
  caseForBothRoles("a demand of an authority that nobody knows", false, () =>
    directChain({ extraExtensions: [unknownExtension(true)] }),
  ),
  caseForBothRoles("an authority for these hosts", true, () =>
    directChain({ extraExtensions: [constraints("permitted", host("localhost"), loopback)] }),
  ),
  caseForBothRoles("an authority for other hosts", false, () =>
    directChain({ extraExtensions: [constraints("permitted", host("example.org"))] }),
  ),
  caseForBothRoles("an authority for other addresses", false, () =>
    directChain({ extraExtensions: [constraints("permitted", network(10, 0, 0, 0, 255, 0, 0, 0))] }),
  ),
  caseForBothRoles("an authority for all but these hosts", false, () =>
    directChain({ extraExtensions: [constraints("excluded", host("localhost"))] }),
  ),
  caseForBothRoles("an authority for all but others", true, () =>
    directChain({ extraExtensions: [constraints("excluded", host("example.org"))] }),
  ),
];
