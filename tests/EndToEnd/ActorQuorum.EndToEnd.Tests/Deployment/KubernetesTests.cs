using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Kubernetes;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

public sealed partial class KubernetesTests
{
    private const string Namespace = "quorum";

    private static readonly List<JsonNode> s_objects = ConfigFiles.ReadYaml("kubernetes.yaml");
    private static readonly JsonNode s_set = s_objects.Single(item => item.Text("kind") == "StatefulSet");
    private static readonly JsonNode s_pod = s_set.At("spec/template/spec");
    private static readonly JsonNode s_container = s_pod.At("containers/0");

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task The_objects_pass_the_restricted_security_level_and_an_update_keeps_the_quorum()
    {
        Skip.IfNot(KubeApiServer.IsInstalled, KubeApiServer.SkipReason);
        await using var store = new RealCluster(1);
        await store.StartAsync();
        await using var server = new KubeApiServer();
        await server.StartAsync(store.Endpoints);
        await server.KubectlAsync("create", "namespace", Namespace);

        // The level is enforced only for pods. For the template of a StatefulSet, the server warns.
        await server.KubectlAsync("label", "namespace", Namespace, "pod-security.kubernetes.io/warn=restricted");
        var applied = await server.KubectlAsync(
            "apply", "-n", Namespace, "--validate=strict", "--warnings-as-errors", "-f", ConfigFiles.GetPath("kubernetes.yaml"));

        applied.Split('\n').Count(line => line.EndsWith(" created", StringComparison.Ordinal)).ShouldBe(s_objects.Count);

        // All pods are created before any is ready, as the first start needs.
        await using var controllers = server.StartControllers("statefulset,disruption,serviceaccount");
        var pods = new FakeKubelet(server, Namespace);
        await pods.WaitForAsync("old down, old down, old down");
        foreach (var ordinal in (int[])[1, 2]) await pods.SetReadyAsync(ordinal, true);

        // One member is down. A rolling update would now stop the last pod.
        await server.KubectlAsync("set", "image", "-n", Namespace, "statefulset/actorquorum", "actorquorum=registry.invalid/new");
        await using var update = CliProcess.StartProgram(
            "bash", [ConfigFiles.GetPath("kubernetes-update.sh"), Namespace, .. server.KubectlOptions]);
        await pods.WaitForAsync("new down, old ready, old ready");
        await update.WaitForOutputAsync("2 of 3 are ready");
        await pods.SetReadyAsync(0, true);
        await pods.WaitForAsync("new ready, old ready, new down");

        // An updated member fails before the restarted one is ready.
        await pods.SetReadyAsync(0, false);
        await update.WaitForOutputAsync("1 of 3 are ready");
        await pods.SetReadyAsync(2, true);
        await Harness.Poll.UntilAsync(
            "the script waits again", () => update.Output.Split("1 of 3")[^1].Contains("2 of 3"), update.ToString);
        (await pods.DescribeAsync()).ShouldBe("new down, old ready, new ready");
        await pods.SetReadyAsync(0, true);
        await pods.WaitForAsync("new ready, new down, new ready");
        await pods.SetReadyAsync(1, true);
        (await update.WaitForExitAsync()).ShouldBe(0, update.ToString());
    }

    [Fact]
    public void The_services_the_budget_and_the_policy_select_the_pods()
    {
        var selectors = s_objects.Select(item => item.At("spec")).Select(spec => spec["selector"] ?? spec.At("podSelector"));

        selectors.Select(selector => (selector["matchLabels"] ?? selector).ToJsonString()).Distinct()
            .ShouldBe([s_set.At("spec/template/metadata/labels").ToJsonString()]);
    }

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task The_pods_form_a_cluster_and_pass_their_probes()
    {
        await using var network = await ContainerNetwork.CreateAsync();
        await CreateSecretsAsync(network);

        // A lone pod is alive but not ready, so an unready pod must get its name and must not hold back the other pods.
        var first = await StartPodAsync(network, 0);
        await first.WaitForAsync("the startup probe passes", () => Probe(network, first, "startupProbe"));
        (await CliProcess.RunAsync(Probe(network, first, "readinessProbe"))).Errors.ShouldContain("503");
        await first.WaitForAsync("the liveness probe passes", () => Probe(network, first, "livenessProbe"));
        s_set.Text("spec/podManagementPolicy").ShouldBe("Parallel");
        s_objects.Single(item => item.Text("metadata/name") == s_set.Text("spec/serviceName"))
            .Text("spec/publishNotReadyAddresses").ShouldBe("true");

        List<Container> pods = [first];
        while (pods.Count < int.Parse(s_set.Text("spec/replicas"), CultureInfo.InvariantCulture))
            pods.Add(await StartPodAsync(network, pods.Count));
        foreach (var pod in pods) PublishName(network, pod);
        foreach (var pod in pods) await pod.WaitForAsync("it is ready", () => Probe(network, pod, "readinessProbe"));
        await first.Execute("aq", "put", "greeting", "hello", "--timeout", "60s").ShouldSucceedAsync();

        // A replaced pod has the same volume and a new address.
        await pods[2].StopAsync();
        var replaced = await StartPodAsync(network, 2);
        PublishName(network, replaced);
        await replaced.WaitForAsync("it is ready again", () => Probe(network, replaced, "readinessProbe"));

        var (service, certs) = (s_objects[0].Text("metadata/name"), Path.Combine(network.GetFolder("operator"), "certs"));
        var port = GetPort(s_objects[0].Text("spec/ports/0/targetPort"));
        foreach (var host in new[] { service, $"{service}.{Namespace}.svc", $"{service}.{Namespace}.svc.cluster.local" })
        {
            string[] anonymous =
            [
                "--cacert", $"{certs}/ca.crt", "--resolve", $"{host}:{port}:{replaced.Address}", $"https://{host}:{port}/v3/kv/range",
                "-d", """{"key":"Z3JlZXRpbmc="}""",
            ];
            string[] request = [.. anonymous, "--cert", $"{certs}/user-shop.crt", "--key", $"{certs}/user-shop.key"];
            (await replaced.WaitForAsync($"a read from {host} succeeds", () => network.Curl(request))).ShouldContain("aGVsbG8=");
            (await CliProcess.RunAsync(network.Curl(anonymous))).ExitCode.ShouldNotBe(0);
        }

        var metrics = await network.Curl($"{replaced.Address}:{GetPort("monitoring")}/metrics").ShouldSucceedAsync();
        metrics.Output.ShouldContain("actorquorum_leader_present");
        replaced.Process!.HasPrinted("Other users can access").ShouldBeFalse(replaced.Process.ToString());
    }

    /// <summary>Follows the guide: runs its <c>aq certs</c> commands, and puts the files that it names into the secrets.</summary>
    private static async Task CreateSecretsAsync(ContainerNetwork network)
    {
        var commands = new Page("docs/operate/kubernetes.md").Blocks.SelectMany(block => block.Commands).ToList();
        List<string> lines =
        [
            $"cd '{network.GetFolder("operator")}'", $"PATH='{AppContext.BaseDirectory}':$PATH",
            .. commands.Where(command => command.StartsWith("aq certs ", StringComparison.Ordinal)),
        ];
        foreach (var volume in s_pod.Items("volumes"))
        {
            var (secret, group) = (volume.Text("secret/secretName"), s_pod.Text("securityContext/fsGroup"));
            var create = commands.Single(command => command.Contains($"secret generic {secret} "));
            lines.AddRange(SecretFile().Matches(create).Select(file =>
                $"install -m 440 -g {group} {file.Groups["path"]} '{network.GetFolder(secret)}/{file.Groups["key"]}'"));
        }

        await CliProcess.StartProgram("bash", "-ec", string.Join('\n', lines)).ShouldSucceedAsync();
    }

    private static async Task<Container> StartPodAsync(ContainerNetwork network, int ordinal)
    {
        var name = $"{s_set.Text("metadata/name")}-{ordinal}";
        var claim = network.GetFolder($"claim-{ordinal}");

        // The kubelet prepares a volume for fsGroup in this way.
        await CliProcess.StartProgram("install", "-d", "-m", "2775", "-g", s_pod.Text("securityContext/fsGroup"), claim)
            .ShouldSucceedAsync();
        var sources = s_pod.Items("volumes")
            .ToDictionary(volume => volume.Text("name"), volume => network.GetFolder(volume.Text("secret/secretName")));
        sources[s_set.Text("spec/volumeClaimTemplates/0/metadata/name")] = claim;
        var pod = await network.AddAsync(Dockerfile.Describe(name, s_container.Texts("args")) with
        {
            User = $"{s_pod.Text("securityContext/runAsUser")}:{s_pod.Text("securityContext/runAsGroup")}",
            Variables = ResolveVariables(name),
            Mounts =
            [
                .. s_container.Items("volumeMounts").Select(
                    mount => new Mount(mount["readOnly"] is null ? "rw" : "ro", sources[mount.Text("name")], mount.Text("mountPath"))),
            ],
        });
        pod.Start();
        return pod;
    }

    /// <summary>As in Kubernetes, <c>$(NAME)</c> refers to an earlier variable.</summary>
    private static string[] ResolveVariables(string pod)
    {
        var fields = new Dictionary<string, string> { ["metadata.name"] = pod, ["metadata.namespace"] = Namespace };
        Dictionary<string, string> values = [];
        foreach (var variable in s_container.Items("env"))
        {
            values[variable.Text("name")] = variable["value"] is { } value
                ? Reference().Replace(value.ToString(), match => values[match.Groups[1].Value])
                : fields[variable.Text("valueFrom/fieldRef/fieldPath")];
        }

        return [.. values.Select(pair => $"{pair.Key}={pair.Value}")];
    }

    /// <summary>Adds the names that the headless service and a pod's DNS search path provide.</summary>
    private static void PublishName(ContainerNetwork network, Container pod)
    {
        var name = $"{pod.Name}.{s_set.Text("spec/serviceName")}";
        network.Publish(pod, $"{name}.{Namespace}.svc.cluster.local", $"{name}.{Namespace}.svc", name);
    }

    private static CliProcess Probe(ContainerNetwork network, Container pod, string kind) =>
        network.Curl($"{pod.Address}:{GetPort(s_container.Text($"{kind}/httpGet/port"))}{s_container.Text($"{kind}/httpGet/path")}");

    private static string GetPort(string name) =>
        s_container.Items("ports").Single(port => port.Text("name") == name).Text("containerPort");

    [GeneratedRegex(@"\$\((\w+)\)")]
    private static partial Regex Reference();

    [GeneratedRegex(@"--from-file[= ](?<key>[\w.]+)=(?<path>\S+)")]
    private static partial Regex SecretFile();
}
