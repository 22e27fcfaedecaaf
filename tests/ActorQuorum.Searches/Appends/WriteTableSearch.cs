using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Writes;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.Searches.Appends;

/// <summary>The tables of past writes must give back the room of old results, and refuse a snapshot that breaks their order.</summary>
internal sealed class WriteTableSearch(Random random)
{
    [SearchKind("writetables", seeds: 1)]
    public static void Run(ulong seed)
    {
        var search = new WriteTableSearch(new((int)seed));
        search.KeepLargeResults();
        search.OverfillSession();
        for (var step = 0; step < 200; step++)
        {
            search.ReadSessions();
            search.ReadKeys();
        }
    }

    private static bool Ascends(IEnumerable<int> numbers) => numbers.ToList() is var list && list.SequenceEqual(list.Order());

    private static bool AreDistinct(IEnumerable<int> numbers) => numbers.CountBy(number => number).All(count => count.Value == 1);

    private static void Expect(bool isValid, Func<object> read) =>
        (Record.Exception(read)?.GetType()).ShouldBe(isValid ? null : typeof(SnapshotDamagedException));

    /// <summary>More results pass through the tables than fit at once, but few are needed at a time.</summary>
    private void KeepLargeResults()
    {
        var writes = new PastWrites();
        var payload = new byte[4096];
        for (var index = 10; index < 10_000; index++)
        {
            var numbered = new WriteAttempt("", new(random.Next(3), index, index - random.Next(5), index - 1), null);
            var keyed = new WriteAttempt("", null, new((UInt128)index, 0));
            var result = new CommandResult(0, null, index, payload);
            writes.Add(numbered with { Keyed = keyed.Keyed }, index, result);
            if (random.OneIn(10)) writes.Add(numbered, index, result with { Revision = 0 });
            Assert.True(writes.Find(numbered, false) == result && writes.Find(keyed, true) == result, "a result is lost");
            Assert.Null(writes.Find(keyed, isAuthenticated: false));

            // The key still answers an attempt that is too old for its session.
            var late = numbered with { Number = numbered.Number!.Value with { Number = 1 } };
            Assert.True(writes.IsExpired(late));
            Assert.False(writes.IsExpired(late with { Keyed = keyed.Keyed }));
            Assert.False(writes.AddRepeat(random.Pick(late, numbered, keyed), index, result));
            writes.Keys.ForgetUpTo(index - random.Next(5));
        }
    }

    /// <summary>Writes arrive out of order. One whose result is dropped must not look new.</summary>
    private void OverfillSession()
    {
        var table = new WriteSessions();
        var numbers = Enumerable.Range(1, WriteSessions.MaxResultsPerSession + 1).ToArray();
        random.Shuffle(numbers);
        var writes = numbers.Select((number, since) => new WriteNumber(1, number, 0, since)).ToList();
        foreach (var write in writes) table.Add(write, "", write.Since + 1, new(0, null, 1, default));
        var dropped = writes.Where(write => write.Number <= WriteSessions.MaxResultsPerSession / 16);
        Assert.DoesNotContain(dropped, write => table.IsNew(write, "", long.MaxValue));
    }

    private void ReadSessions()
    {
        var sessions = random.Few(3, () => (Id: random.Next(4), LastUse: random.Next(4), Numbers: random.Few(2, () => random.Next(4))));
        var stream = new StateStream();
        stream.WriteNumber(0);
        stream.WriteNumber(sessions.Length);
        foreach (var (id, lastUse, numbers) in sessions)
        {
            stream.WriteId(id);
            foreach (var field in (int[])[0, 0, 0, lastUse, numbers.Length]) stream.WriteNumber(field);
            foreach (var number in numbers)
            {
                stream.WriteNumber(number);
                stream.WriteNumber(lastUse);
                KeptResults.Write(stream, new(0, null, 1, default));
            }
        }

        var isValid = Ascends(sessions.Select(session => session.LastUse).Prepend(1)) && AreDistinct(sessions.Select(session => session.Id))
            && sessions.All(session => Ascends(session.Numbers) && AreDistinct(session.Numbers));
        Expect(isValid, () => WriteSessions.ReadFrom(stream));
    }

    private void ReadKeys()
    {
        var keys = random.Few(3, () => (Key: random.Next(4), Index: random.Next(4), Code: random.Pick(3, 9, 16, 17)));
        var stream = new StateStream();
        stream.WriteNumber(keys.Length);
        foreach (var (key, index, code) in keys)
        {
            stream.Write([(byte)key, .. new byte[15]]);
            stream.WriteNumber(0);
            stream.WriteNumber(index);
            KeptResults.Write(stream, new(code, "error", 1, default));
        }

        var isValid = Ascends(keys.Select(key => key.Index).Prepend(1)) && AreDistinct(keys.Select(key => key.Key));
        Expect(isValid && keys.All(key => key.Code <= 16), () => IdempotencyKeys.ReadFrom(stream));
    }
}
