using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Points an endpoint at the wrong cluster, or at none. Running and new applications must return the true events, or an error.
/// </summary>
internal static class WrongEndpointProperties
{
    private static readonly string[] s_names = ["first", "b", "c"];

    private enum Mistake
    {
        Down,
        Empty,
        Copy,
        Swapped,
        OtherJournal,
    }

    [PropertyTest("journal-wrong-endpoints", seeds: 2)]
    public static void A_wrong_endpoint_gives_an_error_and_never_wrong_events(ulong seed) => Simulate(seed, async program =>
    {
        for (var round = 0; round < 40; round++) await MisleadAsync(program.Random);
    });

    private static async Task MisleadAsync(Random random)
    {
        FakeJournalClusters journal = DiskJournalCluster.CreateClusters(), other = DiskJournalCluster.CreateClusters();
        await other.AddAsync("b");
        await other.AddAsync("c");
        await journal.AddAsync("b");
        var map = await journal.AddAsync("c");
        var ids = s_names.ToDictionary(name => name, name => FakeJournalClusters.FindId(map, name));
        var running = journal.Start();
        await running.WriteAllAsync(ids.Values, 1);
        if (random.OneIn(2)) await running.Router.RequireAllAsync(default);

        var wrong = random.Pick(s_names);
        var right = journal[wrong];
        var mistake = random.Pick(Enum.GetValues<Mistake>());
        var error = mistake == Mistake.Down ? QuorumError.NoLeader : QuorumError.Refused;
        journal[wrong] = mistake switch
        {
            Mistake.Copy => right.Copy(99),
            Mistake.Swapped => journal[random.Pick(s_names.Except([wrong]).ToList())],
            Mistake.OtherJournal => other[wrong],
            _ => new DiskJournalCluster(99),
        };
        if (mistake == Mistake.Down) journal.OnRequest = endpoint => _ = endpoint != wrong ? 0 : throw new QuorumException(error, "down");

        var program = random.Pick(running, journal.Start("b", "c"));
        Func<Task>[] requests =
        [
            () => program.RecoverAsync(ids[wrong]), () => program.WriteAsync(ids[wrong], 2), () => program.QueryAsync(),
            () => program.Router.RequireAllAsync(default),
        ];
        random.Shuffle(requests);
        foreach (var request in requests) (await WaitForErrorAsync(request())).ShouldBe(error, $"{wrong}: {mistake}");
        if (program == running || mistake is Mistake.Down or Mistake.Copy)
            foreach (var name in s_names.Except([wrong]))
                (await program.Reader.ReadHighestAsync(ids[name], default)).ShouldBe(1);

        journal.OnRequest = _ => throw new QuorumException(QuorumError.NoLeader, "down");
        var early = journal.Start("b");
        (await WaitForErrorAsync(early.Router.GetTopologyAsync(default).AsTask())).ShouldBe(QuorumError.NoLeader);
        journal[wrong] = right;
        journal.OnRequest = _ => { };
        await PassAsync(2);
        foreach (var id in ids.Values) (await random.Pick(program, early).RecoverAsync(id)).ShouldBe([1]);
    }
}
