using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Journals;

/// <summary>An erased id's bytes must not return to the files, for example with a second copy of a write.</summary>
public sealed class LateCopyTests
{
    private const string Secret = "top secret";

    private readonly SimulatedCluster _cluster = new(3, seed: 1);

    [Theory]
    [InlineData("event")]
    [InlineData("snapshot")]
    [InlineData("forgotten result")]
    [InlineData("restart")]
    public void The_copy_is_answered_and_enters_no_file(string variant)
    {
        _cluster.RunUntil(() => _cluster.Nodes.All(node => node.Level == FeatureLevel.Current), "the level has risen");
        var snapshot = new StoreTransaction().Put(TestEvents.Keys.Snapshot(KeyName.Of("alice"), 1).Memory, Secret);
        var write = variant == "snapshot" ? Command.Encode(CommandKind.Txn, snapshot.Request) : Append("alice", Secret);
        var first = Send(write, number: 0, _cluster.Nodes[0]);
        if (variant == "forgotten result") Send(Append("bob", "kept"), number: 1, _cluster.Nodes[0]);
        FindSecret().ShouldNotBeEmpty();
        _cluster.Run(program => EraseAsync(program.Store));
        FindSecret().ShouldBeEmpty();
        if (variant == "restart") RestartAll();

        foreach (var node in _cluster.Nodes)
        {
            var copy = Send(write, number: 0, node);
            if (variant == "forgotten result") copy.Error.ShouldBe(EtcdErrors.SessionExpired);
            else copy.Revision.ShouldBe(first.Revision);
        }

        FindSecret().ShouldBeEmpty();
    }

    [Fact]
    public void A_power_loss_brings_no_purged_file_back()
    {
        _cluster.RunUntil(() => _cluster.Nodes.All(node => node.Level == FeatureLevel.Current), "the level has risen");
        Send(Append("alice", Secret.PadRight(5000)), number: 0, _cluster.Nodes[0]);
        foreach (var node in _cluster.Nodes) node.Actors!.Export(new(export => export.Dispose(), (_, _) => { }));
        _cluster.RunUntil(() => FindSecret().Any(path => path.EndsWith(".val", StringComparison.Ordinal)), "a value file has the event");
        _cluster.Run(program => EraseAsync(program.Store));

        foreach (var node in _cluster.Nodes) _cluster.Crash(node, CrashMode.LoseUnsynced);

        FindSecret().ShouldBeEmpty();
    }

    private static ReadOnlyMemory<byte> Append(string id, string payload) => TestEvents.Encode(TestEvents.Record(id, 1, null, payload));

    private static async Task EraseAsync(QuorumStore store)
    {
        Dictionary<string, QuorumStore> named = new() { ["first"] = store };
        await new IdEraser(new(new(named), TestEvents.Keys), "alice").EraseAsync(waitsForFiles: true, default);
    }

    private void RestartAll()
    {
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
        foreach (var node in _cluster.Nodes) _cluster.Restart(node);
    }

    private CommandResult Send(ReadOnlyMemory<byte> command, long number, SimulatedNode node)
    {
        var numbered = WriteEnvelope.AddNumber(command.Span, new(Session: 7, number, Floor: number, Since: 1));

        // A repeated write gets its first answer, so the simulator must not expect the newest revision.
        var request = _cluster.Send(node, RequestKind.Command, Consistency.Serializable, numbered);
        _cluster.RunUntil(() => request.IsEnded, "the write has ended");
        return request.Result.ShouldNotBeNull(request.Message);
    }

    private IEnumerable<string> FindSecret() => _cluster.Nodes.SelectMany(node =>
        node.Disk.Paths.Where(path => Encoding.Latin1.GetString(node.Disk.Bytes(path)).Contains(Secret, StringComparison.Ordinal)));
}
