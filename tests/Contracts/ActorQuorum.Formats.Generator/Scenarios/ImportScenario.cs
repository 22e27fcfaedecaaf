using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>imported</c>, which begins with the data of a real etcd. It needs etcd and etcdctl.</summary>
internal static class ImportScenario
{
    private const int Etcd = 2;

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        await SaveEtcdSnapshotAsync(workspace);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.RunAsync("snapshot", "restore", "etcd.db", "-c", "n1.conf");
        await workspace.StartAsync(1);
        await workspace[1].LogInAsync("root", Workload.RootPassword);
        await Workload.PutAsync(workspace[1], "app/counter", "after the import");
        var expected = await Transcript.RecordAsync(
            workspace[1],
            [
                "login zoë replaced", $"login zoë {Workload.ReaderPassword}", "get app/counter", "get empty",
                $"login root {Workload.RootPassword}", "users", "roles", "leases", "cluster", "members", "history",
            ]);
        await workspace.StopAsync(1);
        examples.Add("imported", expected, workspace.Root, "n1.conf", "data");
    }

    private static async Task SaveEtcdSnapshotAsync(Workspace workspace)
    {
        var url = $"http://{Ports.Client(Etcd)}";
        using var etcd = new Build("etcd").Start(
            workspace.Root,
            [$"--listen-client-urls={url}", $"--advertise-client-urls={url}", $"--listen-peer-urls=http://{Ports.Peer(Etcd)}"]);
        await Wait.UntilAsync(workspace[Etcd].IsReadyAsync, "etcd is ready");
        await Workload.WriteAndCompactAsync(workspace[Etcd]);
        await Workload.WriteHistoryAsync(workspace[Etcd], round: 1);
        await Workload.WriteLeasesAsync(workspace[Etcd], round: 1);
        await Workload.EnableAuthenticationAsync(workspace[Etcd]);
        using var save = new Build("etcdctl").Start(
            workspace.Root, ["--endpoints", url, "--user", $"root:{Workload.RootPassword}", "snapshot", "save", "etcd.db"]);
        await save.WaitForSuccessAsync();
    }
}
