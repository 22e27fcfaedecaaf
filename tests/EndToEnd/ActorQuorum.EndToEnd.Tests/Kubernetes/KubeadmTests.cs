using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Kubernetes;

public sealed class KubeadmTests
{
    [SkippableFact]
    [Trait("Length", "long")]
    public async Task The_preflight_of_kubeadm_accepts_a_node_as_its_external_etcd()
    {
        Skip.If(CliProcess.Find("kubeadm") is null, "kubeadm (conda-forge: kubernetes-server) is not on the PATH.");
        using var folder = new ScratchFolder();
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();

        // With a version in the file, kubeadm does not look one up. Nothing connects to the advertised address, which cannot be loopback.
        var version = (await CliProcess.StartProgram("kubeadm", "version", "-o", "short").ShouldSucceedAsync()).Output;
        var config = folder.Write("kubeadm.yaml", $"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint:
              advertiseAddress: 192.0.2.1
            nodeRegistration:
              name: localhost
              criSocket: unix://{folder.Path}/no-runtime.sock
              imagePullPolicy: Never
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: {version}
            etcd:
              external:
                endpoints: ["http://{cluster.Endpoints}"]
            """);

        // The other checks are about this machine. kubeadm still runs an ignored check, and prints its error as a warning.
        var preflight = await CliProcess.StartProgram(
            "env", $"KUBEADM_INIT_DRYRUN_DIR={folder.Path}", "kubeadm", "init", "phase", "preflight", "--config", config, "--dry-run",
            "--ignore-preflight-errors=all", "-v=1").ShouldSucceedAsync();

        preflight.HasPrinted("validating the external etcd version").ShouldBeTrue(preflight.ToString());
        preflight.HasPrinted("ExternalEtcdVersion").ShouldBeFalse(preflight.ToString());
    }
}
