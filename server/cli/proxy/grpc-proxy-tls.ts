import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { openSslCipher } from "../../process/config/values/cipher-suites.ts";
import { splitHostPort } from "../../process/config/values/server-url.ts";
import { tlsVersion } from "../../process/config/values/tls-version.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { trustSystemCAs } from "../../security/x509/system-cas.ts";
import { ServerTls, type TlsFiles } from "../../security/tls/tls-files.ts";
import {
  ReloadingTlsMaterial,
  TlsFileError,
  type MaterialFiles,
  type TlsMaterial,
} from "../../security/tls/tls-material.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { UpstreamPems, UpstreamTls } from "../../api/proxy/upstream/upstream-channel.ts";
import type { FlagValues } from "./proxy-arguments.ts";
import { ProxyStartupError } from "../proxy-main.ts";

/**
 * The client-facing TLS settings. `server` is for the listener, and `self` is for the proxy's health-check connection
 * to itself.
 */
export interface ProxyServerTls {
  readonly server: ServerTls;
  readonly self: UpstreamTls;
}

/** Loads the client-facing TLS settings from the flags. Returns undefined if TLS is disabled. */
export async function loadProxyServerTls(flags: FlagValues, logger: Logger): Promise<ProxyServerTls | undefined> {
  const files = await resolveServerTlsFiles(flags, logger);
  if (!files) return undefined;
  logger.info("gRPC proxy server TLS", { "tls-info": tlsInfo(files) });
  if (files.certFile === undefined || files.keyFile === undefined) {
    throw new ProxyStartupError(
      `cannot listen on TLS for ${flags.text("listen-addr")}: KeyFile and CertFile are not presented`,
    );
  }
  const server = wrapFileErrors(() => new ServerTls(files, logger));
  // Without --cert-file, the certificate is self-signed and cannot be verified.
  const isUnverified = flags.text("cert-file") === "";
  return { server, self: { pems: () => pemsOf(server.freshMaterial()), isUnverified } };
}

/**
 * Loads the TLS settings for connections to the cluster. Returns undefined if no TLS flag is set. In that case, only
 * https endpoints use TLS.
 */
export function loadUpstreamTls(flags: FlagValues, logger: Logger): UpstreamTls | undefined {
  const [cert, key, ca] = [flags.optionalText("cert"), flags.optionalText("key"), flags.optionalText("cacert")];
  const isUnverified = flags.isEnabled("insecure-skip-tls-verify");
  if (ca === undefined && !isUnverified) trustSystemCAs();
  if (cert === undefined && key === undefined && ca === undefined && !isUnverified) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    throw new ProxyStartupError(`KeyFile and CertFile must both be present[key: ${key ?? ""}, cert: ${cert ?? ""}]`);
  }
  if (isUnverified) {
    logger.warn(
      "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS certificates. This option should be enabled only for testing purposes.",
    );
  }
  const pems = reloadingPems({ certFile: cert, keyFile: key, caFile: ca, protocol: {} }, logger);
  logger.info("gRPC proxy client TLS", {
    "tls-info": tlsInfo({ certFile: cert, keyFile: key, trustedCaFile: ca }),
  });
  return { pems, isUnverified };
}

/**
 * Returns a function that reads the files again if they have changed. It refuses a certificate that has a common name.
 * The cluster would treat that as a user name, so every client of the proxy would act as that user.
 */
function reloadingPems(files: MaterialFiles, logger: Logger): () => UpstreamPems {
  const material = wrapFileErrors(() => new ReloadingTlsMaterial(files, logger));
  const findProblem = ({ cert }: UpstreamPems): string | undefined => {
    const subject = cert === undefined ? undefined : new X509Certificate(cert).subject;
    const [, commonName] = /(?:^|\n)CN=(.+)/.exec(subject ?? "") ?? [];
    return commonName && `cert has non empty Common Name (${commonName}): ${files.certFile ?? ""}`;
  };
  let checked = material.current;
  let accepted = pemsOf(checked);
  const startupProblem = findProblem(accepted);
  if (startupProblem !== undefined) throw new ProxyStartupError(startupProblem);
  return () => {
    if (material.fresh() === checked) return accepted;
    checked = material.current;
    const error = findProblem(pemsOf(checked));
    if (error === undefined) accepted = pemsOf(checked);
    else logger.warn("failed to reload certificate files", { error });
    return accepted;
  };
}

function pemsOf({ ca, cert, key }: TlsMaterial): UpstreamPems {
  return {
    ...(ca && { ca: ca.join("\n") }),
    ...(typeof cert === "string" && typeof key === "string" && { cert, key }),
  };
}

async function resolveServerTlsFiles(flags: FlagValues, logger: Logger): Promise<TlsFiles | undefined> {
  const certFile = flags.optionalText("cert-file");
  const keyFile = flags.optionalText("key-file");
  const trustedCaFile = flags.optionalText("trusted-ca-file");
  const rules = {
    crlFile: flags.optionalText("client-crl-file"),
    minVersion: tlsVersion(flags.text("tls-min-version")),
    maxVersion: tlsVersion(flags.text("tls-max-version")),
    ciphers: flags.list("listen-cipher-suites").map(parseCipherSuite),
  };
  if (certFile !== undefined || keyFile !== undefined || trustedCaFile !== undefined) {
    return { certFile, keyFile, trustedCaFile, ...rules };
  }
  if (!flags.isEnabled("auto-tls")) return undefined;
  // Load the certificate generator on demand, because its code is as large as the rest of the proxy.
  const { ensureSelfSignedCertificate } = await import("../../security/x509/self-signed.ts");
  const generated = await ensureSelfSignedCertificate({
    folder: join(flags.text("data-dir"), "fixtures", "proxy"),
    hosts: [splitHostPort(flags.text("listen-addr"))?.host ?? ""],
    validityYears: flags.number("self-signed-cert-validity"),
    clock: nodeClock,
    logger,
  });
  return { ...generated, ...rules };
}

function parseCipherSuite(name: string): string {
  const cipher = openSslCipher(name);
  if (cipher === undefined) throw new ProxyStartupError(`unexpected TLS cipher suite ${JSON.stringify(name)}`);
  return cipher;
}

function tlsInfo({ certFile = "", keyFile = "", trustedCaFile = "", crlFile = "" }: Partial<TlsFiles>): string {
  return `cert = ${certFile}, key = ${keyFile}, trusted-ca = ${trustedCaFile}, crl-file = ${crlFile}`;
}

/** Runs `read`, and converts an error from reading or parsing a file into a one-line error for the user. */
function wrapFileErrors<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof TlsFileError || (error instanceof Error && "code" in error)) {
      throw new ProxyStartupError(error.message);
    }
    throw error;
  }
}
