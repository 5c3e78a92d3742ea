import type { External } from "../../types/backup/external-schema.ts";
import type { StoreAccess } from "./store-access.ts";
import { storeFiles, storeFolder } from "./store-files.ts";

const TLS_VOLUME = "external-tls";
const USER_VOLUME = "external-user";

/** Adds the Secrets of an external etcd to a Job's pod, along with the flags that point to them. */
export function withExternal(access: StoreAccess, external: External): StoreAccess {
  const { tlsSecretRef, tlsServerName, insecureSkipTLSVerify, userSecretRef, passwordKey } = external;
  const tls = { name: TLS_VOLUME, kind: "Secret", keys: ["ca.crt", "tls.crt", "tls.key"] } as const;
  const user = { name: USER_VOLUME, kind: "Secret", keys: [...new Set(["username", passwordKey])] } as const;
  const passwordFlags = [
    `--password-file=${storeFolder(USER_VOLUME)}/${passwordKey}`,
    `--user-file=${storeFolder(USER_VOLUME)}/username`,
  ];
  const mounts = [
    ...(tlsSecretRef
      ? [storeFiles({ ...tls, objectName: tlsSecretRef.name }, [`--tls-folder=${storeFolder(TLS_VOLUME)}`])]
      : []),
    ...(userSecretRef ? [storeFiles({ ...user, objectName: userSecretRef.name }, passwordFlags)] : []),
  ];
  const verification = [
    ...(tlsServerName === undefined ? [] : [`--tls-server-name=${tlsServerName}`]),
    ...(insecureSkipTLSVerify === true ? ["--insecure-skip-tls-verify"] : []),
  ];
  return {
    ...access,
    args: [...access.args, "--external", ...verification, ...mounts.flatMap(({ args }) => args)],
    volumes: [...access.volumes, ...mounts.map(({ volume }) => volume)],
    volumeMounts: [...access.volumeMounts, ...mounts.map(({ mount }) => mount)],
  };
}
