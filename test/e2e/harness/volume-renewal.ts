export const RENEWAL_LIMIT_MS = 480_000;

export const describeVolumes = (test) =>
  test.kubectl(
    "get",
    "pvc",
    "--output=jsonpath={range .items[*]}{.spec.storageClassName}/{.status.capacity.storage} {end}",
  );
