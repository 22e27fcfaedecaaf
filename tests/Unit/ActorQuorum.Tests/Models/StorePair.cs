using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Models;

/// <summary>Two members with the same log. The first keeps its keys in memory, and the second uses files and restarts at random.</summary>
internal sealed class StorePair
{
    private readonly Random _random;

    public StorePair(Random random)
    {
        _random = random;
        Disk = IndexFixture.Create(memoryBytes: random.Pick(100, 2000, 1 << 20), segmentBytes: random.Pick(600, 16_000));
        Memory.RaiseLevel(1, FeatureLevel.Current);
    }

    public KeyValueStore Memory { get; private set; } = new();

    public ValueFixture Disk { get; }

    /// <summary>The commands and the queries so far.</summary>
    public List<(long Index, ReadOnlyMemory<byte> Command)> Log { get; } = [];

    /// <summary>Both must give the same answer, and a rejected command must change no key.</summary>
    public CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        var before = (Memory.Revision, Memory.Index.Live);
        var result = Compare(Disk.Apply(command)!, Memory.Apply(Disk.Index, command), command);
        if (!result.IsSuccess) (Memory.Revision, Memory.Index.Live).ShouldBe(before, result.Error);
        Memory.NotifyPublished();
        return result;
    }

    public CommandResult Query(ReadOnlyMemory<byte> query) => Compare(Disk.Store.View.Query(query), Memory.View.Query(query), query);

    /// <summary>Reads a few ranges repeatedly and in every way, because an index caches what it has found in a range.</summary>
    public void ReadSameRanges()
    {
        var start = _random.Pick("-", "a", "a1", "b/", "b/1", "c", "k");
        Query(Command.Encode(CommandKind.Range, new RangeRequest
        {
            Key = Txns.Bytes(start), RangeEnd = Txns.Bytes(_random.OneIn(5) ? Txns.ToTheEnd : $"{start}~"),
            Revision = PickRevision(2), Limit = _random.Next(3), CountOnly = _random.OneIn(4), KeysOnly = _random.OneIn(4),
            SortOrder = (RangeRequest.Types.SortOrder)_random.Pick(0, 0, 1, 2),
            SortTarget = (RangeRequest.Types.SortTarget)_random.Pick(0, _random.Next(5)),
            MinModRevision = PickRevision(10), MaxModRevision = PickRevision(10),
            MinCreateRevision = PickRevision(10), MaxCreateRevision = PickRevision(10),
        }));

        long PickRevision(int oneIn) => _random.OneIn(oneIn) ? _random.NextInt64(Memory.Compacted, Memory.Revision + 1) : 0;
    }

    /// <summary>Any client can send these bytes. An exception would stop all members.</summary>
    public void SendGarbled(ReadOnlyMemory<byte> command)
    {
        var garbled = _random.Garble(command.Span, kept: _random.OneIn(20) ? 0 : Command.PrefixBytes);
        try
        {
            Query(garbled);
            if (RequestCost.NeedsEstimate(garbled)) Memory.View.RejectIfExcessive(garbled).ShouldBeNull();
            CommandGrowth.GetMaxBytes(garbled).ShouldBeGreaterThanOrEqualTo(0);
            if (Memory.Commands.Validate(garbled, out var processor, isFromMember: true) is null && processor is null) Apply(garbled);
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"The command {Convert.ToHexString(garbled)} fails: {e.Message}", e);
        }
    }

    /// <summary>Writes, merges or reloads the files, or restores the other member from its snapshot.</summary>
    public void DoUpkeep()
    {
        // The size of the history is the same, whether its changes are in memory or in files.
        Disk.Store.Files.SealIndex();
        Disk.Publish();
        var history = Disk.Store.View.Index is { HasFiles: true } index ? index.MeasureHistory() : default(StoredBytes?);
        Disk.Flush();
        history?.ShouldBe(Disk.Store.View.Index.MeasureHistory());
        if (_random.OneIn(2)) Disk.Merge(_random.Next(2), 1 + _random.Next(6), steps: _random.Pick(1, int.MaxValue));
        else if (_random.OneIn(2)) Disk.Restart();
        else Memory = StoreHelpers.Restore(StateStream.Of(Memory));
        Memory.NotifyPublished();
        Disk.Digest.ShouldBe(ContentDigest.Compute(Memory.View));
        Disk.Store.View.Writes.ShouldBe(Memory.View.Writes);
    }

    private CommandResult Compare(CommandResult disk, CommandResult memory, ReadOnlyMemory<byte> request)
    {
        Log.Add((Disk.Index, request));
        if ((disk.Error, disk.Revision) == (memory.Error, memory.Revision) && disk.Payload.Span.SequenceEqual(memory.Payload.Span))
            return memory;
        throw new InvalidOperationException(
            $"Both members must respond equally to {Convert.ToHexString(request.Span)}.\nin memory: {Describe(memory)}\n" +
            $"in files:  {Describe(disk)}");

        static string Describe(CommandResult result) => $"{result} {Convert.ToHexString(result.Payload.Span)}";
    }
}
