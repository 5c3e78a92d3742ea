import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { clientUrl } from "../../types/names.ts";
import { userName } from "../../types/user/user-names.ts";
import type { DesiredCertificate } from "./cluster-certificates.ts";

/** Returns the desired client certificate of an EtcdUser. Its Secret has the same name as the EtcdUser. */
export function userCertificate(
  user: EtcdUser,
  { metadata }: Pick<EtcdCluster, "metadata">,
  password?: string,
): DesiredCertificate {
  return {
    purpose: "Connection",
    secret: user.metadata.name,
    commonName: userName(user),
    // The JSON gateway rejects a certificate that names a user.
    isAnonymous: password !== undefined,
    hosts: [],
    extraData: {
      endpoints: clientUrl(metadata, true),
      ...(password !== undefined && { username: userName(user), password }),
    },
  };
}
