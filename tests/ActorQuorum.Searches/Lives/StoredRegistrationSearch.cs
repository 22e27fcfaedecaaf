using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends.Slots;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>Changes of a registration overtake each other, and none is lost. A new cluster gets it once, without its position.</summary>
internal sealed class StoredRegistrationSearch(Random random)
{
    private const string Name = "view";

    private readonly JournalSite _site = new(random) { Keys = [new("j")] };

    [SearchKind("storedregistrations", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 5, random => new StoredRegistrationSearch(random).RunAsync());

    private static Task<Registration> ReadAsync(JournalPart part) => Registration.ReadAsync(part, Name, default);

    private static Task SkipAsync(JournalPart part, long offset) =>
        Registration.ChangeAsync(part, Name, stored => stored with { Skipped = [.. stored.Skipped, offset] }, default);

    private async Task RunAsync()
    {
        var part = _site.Connect().Journal.Current!.Parts[0];
        (await ReadAsync(part)).MayBeWorking.ShouldBeFalse();
        for (var step = 0; step < 12; step++) await ReplaceAsync(part);
        await SkipAsync(_site.Connect(_site.Overtake(() => SkipAsync(part, 1), within: 2)).Journal.Current!.Parts[0], 2);
        var source = await ReadAsync(part);
        source.Skipped.ShouldBe([1, 2]);

        await new JournalGrowth(_site.Connect().Journal).AddAsync("second", "second", relieves: null, default);
        var parts = (await _site.Connect().Journal.RequireAllAsync(default)).Parts;
        var copy = await ReadAsync(parts[1]);
        (copy.Halt, copy.Order, copy.OffsetsIn).ShouldBe((source.Halt, source.Order, source.OffsetsIn));
        copy.Slot.Passed.ShouldBe(ProjectionSlot.At(0));
        copy.MayHaveForgotten.ShouldBeFalse();
        await ReplaceAsync(parts[1]);
        var before = _site.Revisions;
        await Registration.CopyAllAsync(parts[0], parts[1], default);
        _site.Revisions.ShouldBe(before);
    }

    private async Task ReplaceAsync(JournalPart part)
    {
        var stored = await ReadAsync(part);
        var next = stored with
        {
            Slot = stored.Slot with { Passed = ProjectionSlot.At(random.Next()) },
            Halt = random.Pick(Halt.None, Halt.ByOperator),
            Problem = random.Pick("", "no worker"),
            IsIdle = random.OneIn(4),
            Order = random.Next(),
            OrderedIn = random.Pick(0, 0, 1),
            AcceptedLosses = -random.Next(2),
            OffsetsIn = random.Next(),
            CopyErasures = random.Next(),
        };
        (await stored.TryReplaceAsync(next, default)).ShouldBeTrue();
        (await stored.TryReplaceAsync(next, default)).ShouldBeFalse();
        var read = await ReadAsync(part);
        (read.Order, read.OffsetsIn, read.CopyErasures).ShouldBe((next.Order, next.OffsetsIn, next.CopyErasures));
        read.HasGap.ShouldBe(next.AcceptedLosses < 0);
        read.MayBeWorking.ShouldBe(next is not ({ IsIdle: true } or { OrderedIn: 1 } or { Halt: Halt.ByOperator, Problem: "" }));
    }
}
