/** What a field names, what writing it gives, and what keeps it from giving more. */
type Row = readonly [
  fields: string,
  names: "Secret" | "ServiceAccount" | "image" | "user" | "address" | "other object",
  gives: string,
];

interface KindRights {
  /** Who can set these fields. */
  readonly writers: string;
  readonly rows: readonly Row[];
  /** The fields that name nothing of the sort, and give no right beyond that of writing the kind. */
  readonly plain: readonly string[];
}

const SELECTOR = "{matchLabels,matchExpressions.{key,operator,values}}";
const PEERS = `{{namespaceSelector,podSelector}.${SELECTOR},ipBlock.{cidr,except}}`;
const [REQUIRED, PREFERRED] = ["required", "preferred"].map((word) => `${word}DuringSchedulingIgnoredDuringExecution`);
const POD_TERM = `{topologyKey,namespaces,matchLabelKeys,mismatchLabelKeys,{labelSelector,namespaceSelector}.${SELECTOR}}`;
const NODE_TERM = "{matchExpressions,matchFields}.{key,operator,values}";
const PERMISSIONS = "permissions.{access,key,prefix,range.{from,to},everything}";
const IDS = "podSecurityContext.{runAsUser,runAsGroup,fsGroup}";

// prettier-ignore
const externalRows = (path: string): readonly Row[] => [
  [`${path}.{userSecretRef.name,passwordKey}`, "Secret", "Sends one value to the endpoints. The Secret needs the label external-etcd, its annotation send-to can narrow the endpoints, and the value cannot be a private key."],
  [`${path}.tlsSecretRef.name`, "Secret", "Calls the endpoints with a client certificate, whose key stays in the pod. The Secret needs the same label."],
  [`${path}.{endpoints,tlsServerName}`, "address", "Chooses the server that gets these credentials, and whose data is taken."],
];

// prettier-ignore
const EXTERNAL_BACKUP_ROWS: readonly Row[] = [
  ...externalRows("external"),
  ["external.insecureSkipTLSVerify", "address", "Lets any server at the endpoints get the password."],
  ["{clusterRef,storeRef}.name", "other object", "Copies a cluster's data, with its password hashes, into a store. The Job runs as root of the cluster. A schedule reports another store on the cluster."],
];

/**
 * Every field of every kind's spec. `{a,b}` stands for both names, and lists have no mark. SECURITY.md sums up each
 * kind. Before you add a row, check that the field turns no right into a larger one.
 */
// prettier-ignore
export const FIELD_RIGHTS: Readonly<Record<string, KindRights>> = {
  EtcdCluster: {
    writers: "Writers of EtcdClusters, and of EtcdRestores through spec.template. The plugin's add-standby and restore copy fields to another namespace, and show their values.",
    rows: [
      ["{version,image.{repository,digest}}", "image", "Runs any code with the members' data, certificates, variables and ServiceAccount. That image never mounts a store's credentials."],
      ["image.pullSecrets.name", "Secret", "Pulls any image with any pull Secret."],
      ["env.valueFrom.{secretKeyRef,configMapKeyRef}.{name,key}", "Secret", "Reads any Secret or ConfigMap of the namespace, as a pod's author can."],
      ["serviceAccount.{name,annotations}", "ServiceAccount", "Runs the members and Jobs with any ServiceAccount or cloud role. No pod mounts an API token."],
      [IDS, "user", "Runs the pods with any ID but root's."],
      ["{podMetadata,inheritedMetadata}.{labels,annotations}", "other object", "Makes Services, policies and webhooks select the pods. Keys of kvorum.io are dropped or refused, so no Secret gets a label or an annotation of consent."],
      ["{server.extraArgs,env}.{name,value}", "address", "Sets flags that name addresses, such as a tracing endpoint. The flags for listeners, TLS and storage are refused."],
      ["tls.authoritySecretRef.name", "Secret", "Signs certificates with a CA. The Secret's label authority-of must name the cluster."],
      ["tls.secrets.{members,operator,backup,connection}.name", "Secret", "Copies a certificate with its key. The Secret's label certificate-of must name the cluster."],
      ["tls.issuerRef.{name,kind,group}", "other object", "Gets a CA from any issuer, if the chart has certManager.enabled."],
      ["tls.names", "address", "Gets a server certificate for any name from the cluster's CA."],
      ["service.{type,annotations,labels,nodePort,loadBalancerClass,loadBalancerSourceRanges}", "address", "Opens node ports and load balancers."],
      [`{access.{clients,metrics},partner.peers}.${PEERS}`, "address", "Admits sources to the members' ports. add-standby opens the ports of a cluster with access.clients only on request."],
      ["partner.{name,namespace,hosts}", "address", "Replicates all data with a site that has a certificate from the same CA."],
      [`connectionUser.{roles,${PERMISSIONS}}`, "user", "Lets an EtcdUser give these rights to every holder of a shared certificate."],
      ["{limits,audit.rules}.user", "user", "Limits or logs a user's calls."],
      ...externalRows("bootstrap.takeOver"),
      ["bootstrap.takeOver.peerCommonNames", "user", "Admits certificates to the peer port. An EtcdUser with such a name gets no Secret meanwhile."],
      ["bootstrap.{adopt,restore.{storeRef.name,key}}", "other object", "Reads the volumes of a deleted cluster of this name, or any snapshot of any store."],
      ["{finalBackup,recovery}.storeRef.name", "other object", "Copies the data into any store."],
      ["{storage.storageClassName,scheduling.priorityClassName}", "other object", "Uses any class that the namespace's quotas allow."],
    ],
    plain: [
      "{replicas,deletionPolicy,ignoreSuccessor,paused,image.pullPolicy,tls.mode,auth.enabled,access.networkPolicy}",
      "storage.{size,renewal,generation,autoGrow.limit}",
      "server.{compatibility,quotaBackendBytes,autoCompaction.{mode,retention},snapshotCount,ioThreads,heartbeatInterval,electionTimeout}",
      "{maintenance.defragment,autoReplace.{damagedData,nodeGoneFor},resources.{requests,limits},service.externalTrafficPolicy}",
      "scheduling.{podAntiAffinity,nodeSelector,tolerations.{key,operator,value,effect,tolerationSeconds}}",
      "scheduling.topologySpread.{topologyKey,maxSkew,whenUnsatisfiable,nodeTaintsPolicy,minDomains}",
      `scheduling.additionalPod{Affinity,AntiAffinity}.{${REQUIRED}.${POD_TERM},${PREFERRED}.{weight,podAffinityTerm.${POD_TERM}}}`,
      `scheduling.nodeAffinity.{${REQUIRED}.nodeSelectorTerms.${NODE_TERM},${PREFERRED}.{weight,preference.${NODE_TERM}}}`,
      "env.valueFrom.{fieldRef.{apiVersion,fieldPath},resourceFieldRef.{resource,divisor},{secretKeyRef,configMapKeyRef}.optional}",
      "disruption.{podDisruptionBudget,unhealthyPodEvictionPolicy,protectSurvivors}",
      "limits.{prefix,eachUnder,bytes,keys,requestsPerSecond,readBytesPerSecond,writeBytesPerSecond,watches,leases}",
      "audit.rules.{prefix,operations}",
      "{bootstrap.{takeOver.goal,restore.{bumpRevision,sha256}},partner.switchover,recovery.{member,insteadOf,quorumLostAt,attempt}}",
    ],
  },
  EtcdRestore: {
    writers: "Writers of EtcdRestores.",
    rows: [
      ["template", "image", "Creates an EtcdCluster, so each of its fields gives what it gives there."],
      ["source.{backupRef.name,snapshot.{storeRef.name,key},latest.{storeRef.name,clusterName,namespace,clusterUID}}", "other object", "Reads any snapshot of any store, also another namespace's. An unedited store needs no annotation send-to for a new cluster."],
      ["{clusterName,inPlace,replacedData.{storeRef.name,discard}}", "other object", "Replaces any cluster's data, and copies the old data into any store or discards it."],
    ],
    plain: ["bumpRevision"],
  },
  EtcdBackupStore: {
    writers: "Writers of EtcdBackupStores. The Jobs of other people's backups and restores use them.",
    rows: [
      ["{s3,azure}.proxy.credentialsSecretRef.name", "Secret", "Sends username and password to the proxy. The Secret's annotation send-to must list it."],
      ["{s3,azure}.credentialsSecretRef.name", "Secret", "Signs a Job's requests with any Secret that has a store's keys. The secret key is never sent."],
      ["{s3,azure}.caCertificateRef.{kind,name}", "Secret", "Trusts ca.crt, the only key that is mounted. A change is reported."],
      ["encryption.keySecretRef.name", "Secret", "Encrypts and decrypts with any key.txt, which stays in the pod. A change or a removal is reported."],
      ["{s3,azure}.serviceAccountName", "ServiceAccount", "Uses any cloud role for a Job's requests. A token goes to a server of the spec's choice only if the annotation send-to lists it."],
      ["jobs.serviceAccountName", "ServiceAccount", "Runs the operator's image as any ServiceAccount, without an API token."],
      ["{s3.{bucket,prefix,endpoint,region},azure.{account,container,prefix,endpoint},{s3,azure}.proxy.url}", "address", "Receives the backups, and supplies what a restore reads. A change is reported."],
      ["s3.stsEndpoint", "address", "Receives a token that only an STS server accepts, if the annotation send-to lists it."],
      ["{s3,azure}.proxy.noProxy", "address", "Bypasses the proxy, for the same destination."],
      ["persistentVolumeClaim.{claimName,path}", "other object", "Writes the backups to any PVC of the namespace. A change is reported."],
      [`jobs.${IDS}`, "user", "Runs the Jobs with any ID but root's."],
      ["jobs.inheritedMetadata.{labels,annotations}", "other object", "Makes Services, policies and webhooks select the Jobs' pods."],
      ["jobs.scratch.storageClassName", "other object", "Puts a Job's copy of a snapshot on a volume of any class."],
    ],
    plain: ["{s3.forcePathStyle,compression,jobs.{resources.{requests,limits},scratch.size}}"],
  },
  EtcdBackup: {
    writers: "Writers of EtcdBackups, and of the schedules, clusters and restores for which the operator creates them.",
    rows: [
      ...EXTERNAL_BACKUP_ROWS,
      ["fromArchive.{namespace,clusterUID,clusterID}", "other object", "Rebuilds any archive of the store into a backup in the same store."],
    ],
    plain: ["{member,fromVolume,fromArchive.{time,revision},deletionPolicy}"],
  },
  EtcdBackupSchedule: {
    writers: "Writers of EtcdBackupSchedules.",
    rows: EXTERNAL_BACKUP_ROWS,
    plain: [
      "{schedule,timeZone,suspend,immediate,concurrencyPolicy,startingDeadlineSeconds}",
      "{retention.{keepLast,maxAge},archive.{period,keep},rehearsal.schedule}",
    ],
  },
  EtcdUser: {
    writers: "Writers of EtcdUsers. The plugin's add-standby and copy-users copy them to a standby, which applies none.",
    rows: [
      ["{clusterRef.name,name}", "user", "Manages a user, and issues its Secret. The names of root and the members are refused, and so are a user and a Secret that the operator has not made. A shared certificate's name needs connectionUser, and no Secret is issued that opens a peer port."],
      [`{roles,${PERMISSIONS}}`, "user", "Gives any rights to each trusted certificate with the user's name, within connectionUser for a shared one."],
    ],
    plain: ["{login,drift}"],
  },
};
