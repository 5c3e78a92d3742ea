// oxlint-disable-next-line import/no-unassigned-import -- a dependency of x509 requires it to be loaded first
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

let serialCounter = 0;

async function createCertificate(options: CertificateOptions): Promise<CertificateWithKey> {
  const {
    signer,
    subject = `CN=${String(++serialCounter)}`,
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
    serialNumber: (++serialCounter).toString(16).padStart(4, "0"),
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
 * The certificates of one TLS handshake. `own` is the presented certificate, `sent` holds the certificates that are
 * sent with it, and `trusted` holds the certificates that the other side trusts.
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
const mismatchedKeyId = new x509.AuthorityKeyIdentifierExtension("00112233445566778899aabbccddeeff00112233");

function der(tag: number, content: Buffer): Buffer {
  return Buffer.concat([Buffer.from([tag, content.length]), content]);
}

/** Builds a name constraints extension in DER, with one permitted or excluded subtree for each name. */
function nameConstraints(kind: "permitted" | "excluded", ...names: readonly (readonly [tag: number, bytes: Buffer])[]) {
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
  caseForBothRoles("a leaf signed by a trusted CA", true, () => directChain({})),
  caseForBothRoles("a key usage for encipherment only", true, () =>
    directChain({}, { usage: keyEncipherment | dataEncipherment }),
  ),
  caseForBothRoles("a key usage for certificate signing only", true, () => directChain({}, { usage: keyCertSign })),
  caseForBothRoles("a mismatched key identifier", true, () => directChain({}, { extraExtensions: [mismatchedKeyId] })),
  {
    name: "an extended key usage for servers only",
    asClient: false,
    asServer: true,
    make: () => directChain({}, { purposes: [serverAuth] }),
  },
  {
    name: "an extended key usage for clients only",
    asClient: true,
    asServer: false,
    make: () => directChain({}, { purposes: [clientAuth] }),
  },
  caseForBothRoles("an extended key usage that allows everything", true, () =>
    directChain({}, { purposes: [ANY_PURPOSE] }),
  ),
  caseForBothRoles("an unknown extended key usage", false, () => directChain({}, { purposes: ["1.2.3.4"] })),
  caseForBothRoles("an expired certificate", false, () => directChain({}, { from: -2, to: -1 })),
  caseForBothRoles("a certificate that is not yet valid", false, () => directChain({}, { from: 1 })),
  caseForBothRoles("an expired CA", false, () => directChain({ from: -2, to: -1 })),
  caseForBothRoles("an intermediate CA", true, () => chainWithIntermediate({})),
  caseForBothRoles("an expired intermediate CA", false, () => chainWithIntermediate({ from: -2, to: -1 })),
  caseForBothRoles("an intermediate CA that is not sent", false, async () => ({
    ...(await chainWithIntermediate({})),
    sent: [],
  })),
  caseForBothRoles("an intermediate CA that is trusted without its root", true, async () => {
    const chain = await chainWithIntermediate({});
    return { ...chain, sent: [], trusted: chain.sent };
  }),
  caseForBothRoles("intermediate CAs in the wrong order, with an unrelated CA", true, async () => {
    const rootCA = await createCA();
    const upper = await createCA({ signer: rootCA });
    const lower = await createCA({ signer: upper });
    return { own: await createLeaf(lower), sent: [await createCA(), upper, lower], trusted: [rootCA] };
  }),
  caseForBothRoles("a trusted self-signed certificate", true, async () => {
    const own = await createLeaf(undefined);
    return { own, sent: [], trusted: [own] };
  }),
  caseForBothRoles("an untrusted self-signed certificate", false, async () => ({
    own: await createLeaf(undefined),
    sent: [],
    trusted: [],
  })),
  caseForBothRoles("an intermediate certificate that is not a CA", false, () => chainWithIntermediate({ isCA: false })),
  caseForBothRoles("an intermediate certificate without basic constraints", false, () =>
    chainWithIntermediate({ isCA: undefined }),
  ),
  caseForBothRoles("a trusted issuer without basic constraints", false, () => directChain({ isCA: undefined })),
  caseForBothRoles("an intermediate CA whose key may not sign certificates", false, () =>
    chainWithIntermediate({ usage: digitalSignature }),
  ),
  caseForBothRoles("a CA whose key may not sign certificates", false, () => directChain({ usage: digitalSignature })),
  caseForBothRoles("a CA with path length 0 and one intermediate", false, () =>
    chainWithIntermediate({}, { root: { pathLength: 0 } }),
  ),
  caseForBothRoles("a CA with path length 1 and one intermediate", true, () =>
    chainWithIntermediate({}, { root: { pathLength: 1 } }),
  ),
  {
    name: "an intermediate CA for servers only",
    asClient: false,
    asServer: true,
    make: () => chainWithIntermediate({ purposes: [serverAuth] }),
  },
  caseForBothRoles("a short RSA key", true, () => directChain({}, { key: { ...RSA, modulusLength: 1024 } })),
  caseForBothRoles("a signature by another key under the CA's name", false, async () => {
    const rootCA = await createCA();
    const impostor = await createCA({ subject: rootCA.certificate.subject });
    return { own: await createLeaf(impostor), sent: [], trusted: [rootCA] };
  }),
  caseForBothRoles("a chain that includes an impostor with the CA's name", false, async () => {
    const rootCA = await createCA();
    const impostor = await createCA({ subject: rootCA.certificate.subject });
    return { own: await createLeaf(impostor), sent: [impostor], trusted: [rootCA] };
  }),
  caseForBothRoles("two CAs with the same name", true, async () => {
    const first = await createCA();
    const second = await createCA({ subject: first.certificate.subject });
    return { own: await createLeaf(second), sent: [], trusted: [first, second] };
  }),
  caseForBothRoles("the CA's signature under another issuer name", false, async () => {
    const rootCA = await createCA();
    return { own: await createLeaf(rootCA, { issuer: "CN=nobody" }), sent: [], trusted: [rootCA] };
  }),
  caseForBothRoles("two CAs that have cross-signed each other", true, async () => {
    const first = await createCA();
    const second = await createCA({ signer: first });
    const crossSigned = await createCA({ signer: second, subject: first.certificate.subject, keys: first.keys });
    return { own: await createLeaf(second), sent: [], trusted: [second, crossSigned] };
  }),
  caseForBothRoles("an intermediate CA that is sent after an expired copy of itself", true, async () => {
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
  caseForBothRoles("an unknown critical extension", false, () =>
    directChain({}, { extraExtensions: [unknownExtension(true)] }),
  ),
  caseForBothRoles("an unknown non-critical extension", true, () =>
    directChain({}, { extraExtensions: [unknownExtension(false)] }),
  ),
  caseForBothRoles("a CA with an unknown critical extension", false, () =>
    directChain({ extraExtensions: [unknownExtension(true)] }),
  ),
  caseForBothRoles("a CA whose name constraints permit the leaf's hosts", true, () =>
    directChain({ extraExtensions: [nameConstraints("permitted", host("localhost"), loopback)] }),
  ),
  caseForBothRoles("a CA whose name constraints permit only other hosts", false, () =>
    directChain({ extraExtensions: [nameConstraints("permitted", host("example.org"))] }),
  ),
  caseForBothRoles("a CA whose name constraints permit only other addresses", false, () =>
    directChain({ extraExtensions: [nameConstraints("permitted", network(10, 0, 0, 0, 255, 0, 0, 0))] }),
  ),
  caseForBothRoles("a CA whose name constraints exclude the leaf's host", false, () =>
    directChain({ extraExtensions: [nameConstraints("excluded", host("localhost"))] }),
  ),
  caseForBothRoles("a CA whose name constraints exclude only other hosts", true, () =>
    directChain({ extraExtensions: [nameConstraints("excluded", host("example.org"))] }),
  ),
];
