using ActorQuorum.Chaos.Member;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Processors;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Handlers of processors that differ, hang or end their process.</summary>
internal static class Handlers
{
    public static async Task ReadOwnNameAsync(Trial trial)
    {
        trial.Create(2);
        foreach (var machine in trial.Machines) machine.Handler = (store, _) => Save(store, machine.Member.Name);
        await trial.StartAsync();
        await CallAsync(trial.N1);
        await trial.SeeAsync(trial.N2);

        await trial.StopAsync();
        foreach (var machine in trial.Machines) machine.Handler = Save;
        await trial.StartAsync();
        await CallAsync(trial.N2);
    }

    public static async Task HangAsync(Trial trial)
    {
        var never = new TaskCompletionSource<Bytes>();
        trial.Create(1);
        trial.N1.Handler = (_, _) => never.Task.Result;
        await trial.StartAsync();
        await Should.ThrowAsync<QuorumException>(() => CallAsync(trial.N1));
        await trial.SeeAsync(trial.N1);

        trial.N1.Handler = Save;
        await trial.N1.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N1);
        await CallAsync(trial.N1);
    }

    public static async Task EndProcessAsync(Trial trial)
    {
        trial.Create(3);
        foreach (var machine in trial.Machines) machine.Handler = Save;
        await trial.StartAsync();
        await trial.N3.StopAsync();
        var program = trial.N3.StartProgram(typeof(FatalHandlerProgram).Assembly.Location, "fatal-handler", Machine.Processor);
        await program.WaitForOutputAsync(FatalHandlerProgram.Started);
        await CallAsync(trial.N1);
        await program.WaitForExitAsync();
        program.Errors.ShouldContain(FatalHandlerProgram.LastOutput);
        await trial.N3.RestartAsync();
        await trial.SeeAsync(trial.N3);

        // A corrected handler takes a restart to deploy.
        await trial.N3.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N3);
        await CallAsync(trial.N3);
    }

    /// <summary>The log is from below feature level 11. Its transaction expects the value that the former handler has stored.</summary>
    public static async Task ReplayWithOtherHandlerAsync(Trial trial)
    {
        trial.Create(1);
        var expected = new Compare { Key = ToBytes("sum"), Target = Compare.Types.CompareTarget.Value, Value = ToBytes("5") };
        var txn = new TxnRequest { Compare = { expected }, Success = { new RequestOp { RequestPut = new() { Key = ToBytes("seen") } } } };
        WriteLog(trial.N1, ProcessFields.Encode(Machine.Processor, "5"u8.ToArray()), Command.Encode(CommandKind.Txn, txn));
        trial.N1.Handler = (store, _) => Save(store, "changed");
        await trial.N1.StartAsync();
        await trial.SeeAsync(trial.N1);

        await trial.N1.SaveBackupAsync();
        await trial.N1.RestartAsync();
    }

    private static void WriteLog(Machine machine, params ReadOnlyMemory<byte>[] commands)
    {
        var options = NodeOptionsReader.Load(machine.Member.ConfigFile);
        var (files, cluster) = (new LocalFileSystem(), ClusterIdentity.Create(options));
        LiveStorage.Open(files, options, cluster, () => 1, new()).Dispose();
        var log = new DurableState(
            HardState.Initial with { Term = 1 }, [.. commands.Select((command, i) => new Entry(i + 1, 1, EntryKind.Command, command))]);
        OfflineNodeStore.MakeSoloDirectory(
            files, options.DataDirectory, new(cluster.ClusterId, cluster.Self.Id, cluster.Self.Name, 1) { Era = 1 },
            ClusterLineage.Of(new(cluster.ClusterId, 0), recorded: null), cluster.Self, new(new(), log), options.Log.SegmentSizeBytes,
            DateTimeOffset.UtcNow, commands: []);
    }

    private static ByteString ToBytes(string text) => ByteString.CopyFromUtf8(text);

    private static Task<Bytes> CallAsync(Machine machine) => machine.Store.EnqueueAsync(Machine.Processor, "5");

    private static Bytes Save(ProcessorTransaction store, Bytes payload)
    {
        store.Put("sum", payload);
        return payload;
    }
}
