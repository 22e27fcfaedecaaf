using ActorQuorum.EndToEnd.Tests.Harness;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Kubernetes;

/// <summary>Kubernetes moves from etcd to ActorQuorum (docs/start/from-etcd.md).</summary>
[Trait("Length", "long")]
public sealed class MoveKubernetesTests
{
    private const string Objects = "namespaces,configmaps,secrets,deployments,services,events,clusterroles";

    private static readonly string[] s_listing =
    [
        "get", Objects, "--namespace=shop", "--no-headers",
        "--output=custom-columns=KIND:.kind,NAME:.metadata.name,UID:.metadata.uid,VERSION:.metadata.resourceVersion,DATA:.data",
    ];

    [SkippableFact]
    public async Task The_API_server_goes_on_with_the_same_objects()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        Skip.IfNot(KubeApiServer.IsInstalled, KubeApiServer.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await using var kube = new KubeApiServer();
        await etcd.StartAsync();
        await kube.StartAsync(etcd.ClientAddress);
        await CreateObjectsAsync(kube, cluster.Folder);
        var before = await kube.KubectlAsync(s_listing);
        var oldCopy = Path.Combine(cluster.Folder, "prices.json");
        await File.WriteAllTextAsync(oldCopy, await kube.KubectlAsync("get", "configmap/prices", "--namespace=shop", "--output=json"));

        await kube.StopAsync();
        var snapshot = Path.Combine(cluster.Folder, "etcd.db");
        await CliProcess.StartProgram("etcdctl", $"--endpoints={etcd.ClientAddress}", "--dial-timeout=60s", "snapshot", "save", snapshot)
            .ShouldSucceedAsync();
        await etcd.StopAsync();
        await CliProcess.SucceedAsync(
            "snapshot", "restore", snapshot, "--bump-revision", "1000000000", "--mark-compacted", "-c", cluster.Nodes[0].ConfigFile);
        await cluster.StartAsync();
        await kube.StartAsync(cluster.Endpoints);

        (await kube.KubectlAsync(s_listing)).ShouldBe(before);
        var events = await cluster.Nodes[0].RangeAsync(new() { Key = ByteString.CopyFromUtf8("/registry/events/shop/opened") });
        events.Kvs.ShouldHaveSingleItem().Lease.ShouldNotBe(0, "the event still expires");

        await using var watch = kube.StartKubectl("get", "configmap/prices", "--namespace=shop", "--watch", "--output=json");
        await watch.WaitForOutputAsync("\"tea\": \"3\"");
        await File.WriteAllTextAsync(oldCopy, (await File.ReadAllTextAsync(oldCopy)).Replace("\"tea\": \"3\"", "\"tea\": \"4\""));
        await kube.KubectlAsync("replace", "--filename", oldCopy);
        await watch.WaitForOutputAsync("\"tea\": \"4\"");
        var stale = await CliProcess.RunAsync(kube.StartKubectl("replace", "--filename", oldCopy));
        stale.Errors.ShouldContain("the object has been modified");
    }

    private static async Task CreateObjectsAsync(KubeApiServer kube, string folder)
    {
        var manifest = Path.Combine(folder, "shop.yaml");
        await File.WriteAllTextAsync(
            manifest,
            """
            # The objects of a small shop.
            { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
            ---
            { apiVersion: v1, kind: ConfigMap, metadata: { name: prices, namespace: shop }, data: { tea: "2" } }
            ---
            { apiVersion: v1, kind: Secret, metadata: { name: till, namespace: shop }, stringData: { pin: "1234" } }
            ---
            { apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }
            ---
            { apiVersion: v1, kind: Event, metadata: { name: opened, namespace: shop }, involvedObject: { namespace: shop } }
            """);
        await kube.KubectlAsync("create", "--filename", manifest);
        await kube.KubectlAsync("create", "deployment", "web", "--namespace=shop", "--image=web");
        await kube.KubectlAsync("patch", "configmap/prices", "--namespace=shop", "--patch", """{ "data": { "tea": "3" } }""");
    }
}
