/** Keeps a pod's container down until the pod is deleted. */
export async function stopPod(test, pod) {
  await test.kubectl("set", "image", `pod/${pod}`, "*=localhost/missing:0");
  await test.kubectl(
    "wait",
    `pod/${pod}`,
    "--for=jsonpath={.status.containerStatuses[0].state.waiting}",
    "--timeout=2m",
  );
}
