using System.Globalization;
using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.StateMachine.Processors;

/// <summary>Runs random commands against the store and against a dictionary that serves as the model.</summary>
[Trait("Row", "CO-2")]
public sealed class ProcessorModelTests
{
    private const int Commands = 400;

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Two_nodes_that_apply_the_same_commands_match_the_model(int seed)
    {
        var (one, other) = (new ProcessorFixture(("script", RunScript)), new ProcessorFixture(("script", RunScript)));
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var random = new Random(seed);
        for (var i = 0; i < Commands; i++)
        {
            var script = CreateScript(random);
            var draft = new SortedDictionary<string, string>(model, StringComparer.Ordinal);
            var isCommitted = RunModel(script, draft, out var answer);
            if (isCommitted) model = draft;

            var (result, otherResult) = (one.Run("script", script), other.Run("script", script));

            (result.Code == 0, result.Error, result.Revision)
                .ShouldBe((isCommitted, otherResult.Error, otherResult.Revision), $"seed {seed}, command {i}: {script}");
            if (isCommitted) new Bytes(result.Payload).ToString().ShouldBe(answer, $"seed {seed}, command {i}: {script}");
        }

        one.Digest().ShouldBe(other.Digest());
        foreach (var key in Enumerable.Range(0, 12).Select(Key)) one.Value(key).ShouldBe(model.GetValueOrDefault(key));
    }

    /// <summary>The leader evaluates a round of commands on a draft. The others adopt or compare each outcome on theirs.</summary>
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void Drafts_give_the_writes_and_revisions_of_the_store(int seed)
    {
        var processors = new ProcessorSet([KeyValuePair.Create<string, ProcessorHandler>("script", RunWithRevision)]);
        var store = new KeyValueStore(processors: processors);
        var random = new Random(seed);
        for (var round = 0; round < 100; round++)
        {
            var leader = new ProcessorDraft(store.View.Index, store.Revision, processors);
            var follower = new ProcessorDraft(store.View.Index, store.Revision, processors);
            for (var left = random.Next(6); left > 0; left--)
            {
                var command = Draw();
                var outcome = leader.Evaluate(Read(command), logIndex: 1);
                var before = store.Revision;
                var result = store.Apply(1, command);
                (outcome.Code, outcome.Writes.Count > 0).ShouldBe((result.Code, store.Revision > before));
                outcome.Result.ToByteArray().ShouldBe(result.Payload.ToArray());
                var differs = random.Next(3) == 0;
                var own = differs ? ProcessFields.Encode("script", "p1=other"u8) : command;
                if (random.Next(3) == 0) follower.ApplyLogged(outcome);
                else follower.Compare(Read(own), logIndex: 1, outcome).ShouldBe(!differs);
            }
        }

        ReadOnlyMemory<byte> Draw() => ProcessFields.Encode("script", ((Bytes)CreateScript(random)).Span);

        static Bytes RunWithRevision(ProcessorTransaction store, Bytes script) => $"{RunScript(store, script)} {store.Revision}";

        static ProcessFields Read(ReadOnlyMemory<byte> command)
        {
            ProcessFields.Read(command[Command.PrefixBytes..], out var fields).ShouldBeNull();
            return fields;
        }
    }

    private static string Key(int number) => $"k{number}";

    /// <summary>Commands: "p3=x" puts, "d3" deletes, "g3" gets, "r3-7" reads a range, "c" counts, "!" throws.</summary>
    private static string CreateScript(Random random) =>
        string.Join(' ', Enumerable.Range(0, random.Next(1, 9)).Select(_ => random.Next(12) switch
        {
            < 4 => $"p{random.Next(12)}={random.Next(100)}",
            < 7 => $"d{random.Next(12)}",
            7 => $"g{random.Next(12)}",
            8 or 9 => $"r{random.Next(12)}-{random.Next(12)}",
            10 => "c",
            _ => random.Next(3) == 0 ? "!" : "c",
        }));

    private static Bytes RunScript(ProcessorTransaction store, Bytes payload)
    {
        var answers = new List<string>();
        foreach (var word in payload.ToString().Split(' '))
        {
            var (key, rest) = Split(word);
            switch (word[0])
            {
                case 'p': store.Put(key, rest); break;
                case 'd': answers.Add(store.Delete(key).ToString()); break;
                case 'g': answers.Add(store.Get(key)?.ToString() ?? "-"); break;
                case 'r':
                    answers.Add(string.Join(';', store
                        .Range(StoreRange.Between(key, "k" + rest))
                        .Select(pair => $"{pair.Key}={pair.Value}")));
                    break;
                case 'c': answers.Add(store.Count(StoreRange.StartingWith("k1")).ToString(CultureInfo.InvariantCulture)); break;
                default: throw new InvalidOperationException("as the script says");
            }
        }

        return string.Join(' ', answers);
    }

    private static bool RunModel(string script, SortedDictionary<string, string> store, out string answer)
    {
        var answers = new List<string>();
        foreach (var word in script.Split(' '))
        {
            var (key, rest) = Split(word);
            switch (word[0])
            {
                case 'p': store[key] = rest; break;
                case 'd': answers.Add(store.Remove(key).ToString()); break;
                case 'g': answers.Add(store.GetValueOrDefault(key) ?? "-"); break;
                case 'r':
                    answers.Add(string.Join(';', store
                        .Where(pair => string.CompareOrdinal(pair.Key, key) >= 0 && string.CompareOrdinal(pair.Key, "k" + rest) < 0)
                        .Select(pair => $"{pair.Key}={pair.Value}")));
                    break;
                case 'c':
                    var count = store.Keys.Count(stored => stored.StartsWith("k1", StringComparison.Ordinal));
                    answers.Add(count.ToString(CultureInfo.InvariantCulture));
                    break;
                default:
                    answer = "";
                    return false;
            }
        }

        answer = string.Join(' ', answers);
        return true;
    }

    private static (string Key, string Argument) Split(string word)
    {
        var parts = word[1..].Split('=', '-');
        return ("k" + parts[0], parts.Length > 1 ? parts[1] : "");
    }
}
