using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>Stores the keys of a new persistence ID directly, so that a test can begin in a state that is rarely reached.</summary>
internal sealed class PlantedId(FakeJournal site, Random random)
{
    /// <summary>The clusters that have owned all slices, oldest first.</summary>
    public static string[] Chain { get; } = ["first", "c1", "c2"];

    public string Text { get; } = $"{new string('l', random.Pick(1, 1, 200))}{random.NextInt64()}";

    public KeyName Name => KeyName.Of(Text);

    private PersistenceKeys Keys => site.Keys[0];

    public static int GetMark(string writer) => ListActor.ToEvent(1, 1, writer).WriterHash;

    /// <summary>Both bounds are inclusive.</summary>
    public static int[] Between(int first, int last) => [.. Enumerable.Range(first, Math.Max(0, last - first + 1))];

    /// <summary>The moves do not settle, because they come before the upgrade.</summary>
    public static async Task<FakeJournal> CreateChainAsync(Random random, params PersistenceKeys[] keys)
    {
        var site = new FakeJournal(random, FeatureLevel.JournalClusters) { Keys = keys };
        foreach (var router in site.Connect().Routers)
        {
            foreach (var (former, next) in Chain.Zip(Chain.Skip(1)))
            {
                site[former].Put(router.Keys.DeleteMarkerKey(KeyName.Of("stranger")), []);
                await new JournalGrowth(router) { FirstEndpoints = "first" }.AddAsync(next, next, former, default);
            }
        }

        site.Upgrade(FeatureLevel.Current);
        return site;
    }

    public IdRecord Read(string cluster) => IdRecord.Decode(site[cluster].Get(Keys.Head(Name)));

    public void Change(string cluster, Func<IdRecord, IdRecord> change) =>
        site[cluster].Put(Keys.Head(Name), change(Read(cluster)).Encode());

    /// <summary>Each event has its sequence number as its serial number.</summary>
    public void Append(string cluster, string writer, int[] numbers, int earlierHead = 0)
    {
        if (numbers.Length == 0) return;
        var listed = new PackedWriter().Text(Text);
        if (earlierHead > 0) listed.Number(earlierHead);
        site[cluster].Put(Keys.Id(Name), listed.Written);
        foreach (var number in numbers)
            site[cluster].Put(
                Keys.Record(Name, number), new EventRecord(0, "", [ListActor.ToEvent(number, number, writer)]).WriteTo(new()).Written);
        Change(cluster, record => record with { Head = numbers[^1], Writer = GetMark(writer) });
    }

    /// <summary>Leaves the record as it is, like a delete of an earlier release.</summary>
    public void DropEvents(string cluster, int to) =>
        site[cluster].Delete(new(Keys.Record(Name, 0).Memory, Keys.Record(Name, to + 1).Memory));

    public void Delete(string cluster, int to, int writer, bool needsSnapshot = false, bool isBeside = false)
    {
        if (to == 0) return;
        DropEvents(cluster, to);
        Change(cluster, record => record.Delete(to, writer, needsSnapshot, isBeside));
    }

    public void LoseLastEvent(string cluster)
    {
        site[cluster].Delete(Keys.Records(Name, Read(cluster).Head));
        Change(cluster, record => record with { Head = record.Head - 1 });
    }

    public void Erase(string cluster, bool isFinished)
    {
        site[cluster].Delete(Keys.Records(Name, 0));
        Change(cluster, _ => IdRecord.None with { IsErasing = true });
        if (!isFinished) return;
        site[cluster].Delete(new(Keys.Head(Name).Memory, default));
        site[cluster].Delete(new(Keys.Id(Name).Memory, default));
    }

    public void Save(string cluster, int number) =>
        site[cluster].Put(site.Keys[^1].Snapshot(Name, number), ListActor.ToSnapshot(Between(1, number)).Encode().Span);

    /// <summary>Returns an actor that has loaded a snapshot, or has found none if the number is zero.</summary>
    public Incarnation Load(JournalRouter router, int number, string writer) => new(Text)
    {
        HasRequestedSnapshot = true,
        Snapshot = number == 0
            ? null
            : new(
                router, ClusterIndex: 0, number, Timestamp: default, CreatedAt: 1, new(number, GetMark(writer))) { Journal = Keys.Prefix },
    };
}
