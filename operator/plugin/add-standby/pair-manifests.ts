import type { DesiredKubeObject } from "../../kube/kube-object.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { API_VERSION } from "../../types/kind.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { userCopy } from "../standby/copy-users.ts";
import type { LinkFlags } from "../standby/create-links.ts";
import { linkService } from "../standby/link-service.ts";
import { withoutSettings } from "./merge-settings.ts";
import type { SitePlan } from "./plan-pair.ts";

/** Builds a site's EtcdCluster. Requests are left out, because a manifest would reset those of a later failover. */
export function clusterManifest({ session, name, spec, annotations }: SitePlan): DesiredKubeObject {
  const manifest = {
    apiVersion: API_VERSION,
    kind: clusterKind.kind,
    metadata: { ...session.key(name), labels: spec.inheritedMetadata?.labels, annotations },
    spec: withoutSettings(spec, ["paused", "recovery"]),
  };
  return manifest;
}

/** Builds the objects of a site, without any Secret. */
export function siteManifests(site: SitePlan, users: readonly EtcdUser[], { annotation = {} }: LinkFlags): object {
  const address = site.session.key(site.name);
  const links = Array.from({ length: site.linkCount }, (_, ordinal) => linkService(address, ordinal, annotation));
  const items = [...links, clusterManifest(site), ...users.map((user) => userCopy(user, address))];
  return { apiVersion: "v1", kind: "List", items };
}
