using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Deployment;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Kubernetes;

/// <summary>Reports the readiness of a StatefulSet's pods in place of a kubelet. No container runs.</summary>
internal sealed class FakeKubelet(KubeApiServer server, string space)
{
    /// <summary>The time of the change is long ago, so <c>minReadySeconds</c> delays nothing.</summary>
    public Task SetReadyAsync(int ordinal, bool isReady) => server.KubectlAsync(
        "patch", "pod", $"actorquorum-{ordinal}", "-n", space, "--subresource=status", "--type=merge", "-p",
        $$"""
        { "status": { "phase": "Running", "conditions": [
            { "type": "Ready", "status": "{{isReady}}", "lastTransitionTime": "2020-01-01T00:00:00Z" } ] } }
        """);

    /// <summary>Returns the image and the readiness of each pod, as in "old ready, new down".</summary>
    public async Task<string> DescribeAsync() => string.Join(
        ", ",
        from pod in JsonNode.Parse(await server.KubectlAsync("get", "pods", "-n", space, "-o", "json"))!.Items("items")
        let isNew = pod.Text("spec/containers/0/image").EndsWith("/new", StringComparison.Ordinal)
        let isReady = pod["status"]?["conditions"]?[0]?["status"]?.ToString() == "True"
        select $"{(isNew ? "new" : "old")} {(isReady ? "ready" : "down")}");

    public Task WaitForAsync(string expected)
    {
        var seen = "";
        return Poll.UntilAsync($"the pods are: {expected}", async () => (seen = await DescribeAsync()) == expected, () => seen);
    }
}
