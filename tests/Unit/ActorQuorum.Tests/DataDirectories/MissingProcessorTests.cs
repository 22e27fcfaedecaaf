using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>
/// A node does not start if its log needs processors that the build lacks. The error lists all of them, and the log is not changed.
/// </summary>
[Trait("Row", "CO-2")]
public sealed class MissingProcessorTests
{
    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", DataDirectory = "data", ClusterName = "c",
        Members = [new("n1", "h1:1", "h1:2"), new("n2", "h2:1", "h2:2"), new("n3", "h3:1", "h3:2")],
    };

    private static readonly ClusterIdentity s_identity = ClusterIdentity.Create(s_options);
    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void The_startup_error_lists_all_missing_processors()
    {
        Write("there", "lost", "there", "gone", "lost");

        var refusal = Should.Throw<DataDirectoryException>(() => Start("there")).Message;

        refusal.ShouldContain("needs processors that this build of n1 does not have: the processors 'lost' (entry 2), 'gone' (entry 4)");
        refusal.ShouldNotContain("'there'");
        Should.Throw<DataDirectoryException>(() => Start("there", "lost"))
            .Message.ShouldContain("does not have: the processor 'gone' (entry 4).");
        Start("there", "lost", "gone").ShouldBe(5);
        Start("there", "lost", "gone").ShouldBe(5, "the refused starts have changed nothing and released the directory");
    }

    [Fact]
    public void Entries_before_a_snapshot_need_no_processors()
    {
        Write("lost", "there", "gone");
        using (var storage = Open("lost", "there", "gone"))
        {
            SnapshotFixture.Take(storage.Snapshots!, SnapshotFixture.Head(2, term: 1, storage.ClusterId), new KeyValueStore());
            storage.Log.Dispose();
        }

        Start("gone").ShouldBe(3);
        Should.Throw<DataDirectoryException>(() => Start("lost", "there")).Message.ShouldContain("'gone' (entry 3)");
    }

    [Fact]
    public void Damaged_commands_need_no_processors()
    {
        using (var storage = Open())
        {
            var damaged = new Entry(1, 1, EntryKind.Command, new byte[] { 1, 6, 0x0A, 200 });
            var noop = new Entry(2, 1, EntryKind.Noop, ProcessFields.Encode("lost", default));
            storage.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [damaged, noop], 2, 0, 1, [])]);
            storage.Log.Flush();
            storage.Log.Dispose();
        }

        Start().ShouldBe(2);
    }

    [Fact]
    public void The_number_of_names_in_the_error_is_limited()
    {
        Write([.. Enumerable.Range(0, ProcessorSet.MaxCount + 9).Select(i => $"p{i}")]);
        var refusal = Should.Throw<DataDirectoryException>(() => Start()).Message;
        refusal.ShouldContain("'p255' (entry 256).");
        refusal.ShouldNotContain("'p256'");
    }

    private void Write(params string[] processors)
    {
        using var storage = Open();
        Entry[] entries = [.. processors.Select((name, i) => new Entry(i + 1, 1, EntryKind.Command, ProcessFields.Encode(name, default)))];
        storage.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [.. entries], entries.Length, 0, 1, [])]);
        storage.Log.Flush();
        storage.Log.Dispose();
    }

    /// <returns>The index of the last log entry.</returns>
    private long Start(params string[] processors)
    {
        using var storage = Open(processors);
        storage.Log.Dispose();
        return storage.Durable.Entries[^1].Index;
    }

    private LiveStorage Open(params string[] processors) => LiveStorage.Open(
        _disk, s_options, s_identity, () => 0x111,
        new KeyValueStore(
            processors: new(processors.Select(name => KeyValuePair.Create<string, ProcessorHandler>(name, (_, _) => default)))));
}
