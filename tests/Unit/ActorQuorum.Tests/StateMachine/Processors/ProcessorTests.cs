using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.StateMachine.Processors;

[Trait("Row", "CO-2")]
public sealed class ProcessorTests
{
    private const int Failed = 10;
    private static readonly ProcessorHandler Nothing = (_, _) => default;

    [Fact]
    public void A_handler_gets_its_payload_and_its_answer_is_the_result()
    {
        var fixture = new ProcessorFixture(("greet", (_, payload) => $"hello {payload}"));

        var result = fixture.Run("greet", "world");

        (result.Code, result.Error, new Bytes(result.Payload).ToString()).ShouldBe((0, null, "hello world"));
    }

    [Fact]
    public void All_writes_of_a_command_have_one_revision_and_are_visible_to_its_reads()
    {
        var fixture = new ProcessorFixture(("move", (store, _) =>
        {
            store.Put("to", store.Get("from")!.Value);
            store.Delete("from").ShouldBeTrue();
            store.Delete("from").ShouldBeFalse();
            store.Get("from").ShouldBeNull();
            store.Revision.ShouldBe(2);
            return string.Join(',', store.Range(StoreRange.All).Select(pair => $"{pair.Key}={pair.Value}"));
        }));
        fixture.Put("from", "gold");

        var result = fixture.Run("move");

        new Bytes(result.Payload).ToString().ShouldBe("to=gold");
        result.Revision.ShouldBe(3);
        (fixture.Value("from"), fixture.Value("to")).ShouldBe((null, "gold"));
        (fixture.Value("from", 2), fixture.Value("to", 2)).ShouldBe(("gold", null));
    }

    [Fact]
    public void Several_writes_of_a_key_create_one_version()
    {
        var fixture = new ProcessorFixture(("work", (store, _) =>
        {
            for (var i = 0; i < 5; i++) store.Put("many", $"{i}");
            store.Delete("back");
            store.Put("back", "again");
            store.Put("passing", "x");
            store.Delete("passing");
            store.Put("gone", "x");
            store.Delete("gone");
            return default;
        }));
        fixture.Put("back", "first");
        fixture.Put("gone", "first");

        fixture.Run("work").Revision.ShouldBe(4);

        var many = fixture.Find("many")!;
        (many.Value.ToStringUtf8(), many.Version, many.CreateRevision, many.ModRevision).ShouldBe(("4", 1, 4, 4));
        var back = fixture.Find("back")!;
        (back.Value.ToStringUtf8(), back.Version, back.CreateRevision, back.ModRevision).ShouldBe(("again", 2, 2, 4));
        (fixture.Find("passing"), fixture.Find("gone")).ShouldBe((null, null));
        fixture.Value("gone", 3).ShouldBe("first");
    }

    [Fact]
    public void A_command_without_changes_creates_no_revision()
    {
        var fixture = new ProcessorFixture(
            ("read", (store, _) => store.Get("k") ?? default),
            ("vain", (store, _) =>
            {
                store.Put("passing", "x");
                store.Delete("passing");
                return default;
            }));
        fixture.Put("k", "v");
        var before = fixture.Digest();

        fixture.Run("read").Revision.ShouldBe(2);
        fixture.Run("vain").Revision.ShouldBe(2);
        fixture.Digest().ShouldBe(before);
    }

    [Fact]
    public void An_exception_discards_the_changes_and_its_text_is_not_sent_to_the_caller()
    {
        var fixture = new ProcessorFixture(("burn", (store, _) =>
        {
            store.Put("a", "burnt");
            store.Delete("b");
            store.Put("c", "burnt");
            throw new InvalidOperationException("secret of this machine");
        }));
        fixture.Put("a", "1");
        fixture.Put("b", "2");
        var before = fixture.Digest();

        var result = fixture.Run("burn");

        (result.Code, result.Revision).ShouldBe((Failed, 3));
        result.Error!.ShouldContain("'burn' failed");
        result.Error!.ShouldNotContain("secret");
        fixture.Digest().ShouldBe(before);
        var failure = fixture.Failures.ShouldHaveSingleItem();
        (failure.Name, failure.Index, failure.Cause.Message).ShouldBe(("burn", 3, "secret of this machine"));
        fixture.Put("a", "goes on");
        (fixture.Value("a"), fixture.Value("b"), fixture.Value("c")).ShouldBe(("goes on", "2", null));
    }

    [Fact]
    public void A_refusal_by_a_handler_reaches_the_caller_and_discards_the_changes()
    {
        var fixture = new ProcessorFixture(("pay", (store, _) =>
        {
            store.Put("paid", "yes");
            throw new ProcessorException("not enough money" + new string('!', 2000));
        }));

        var result = fixture.Run("pay");

        result.Code.ShouldBe(Failed);
        result.Error!.ShouldStartWith("actorquorum: the processor 'pay' refused: not enough money!");
        result.Error!.Length.ShouldBeLessThan(1100);
        fixture.Find("paid").ShouldBeNull();
        fixture.Failures.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_that_exceeds_a_limit_fails_even_if_its_handler_swallows_the_exception()
    {
        static Bytes Swallow(Action work)
        {
            try
            {
                work();
            }
            catch (ProcessorException)
            {
                // A handler should not do this.
            }

            return "all is well";
        }

        static string Loop(ProcessorTransaction store)
        {
            while (true) store.Get("k");
        }

        var fixture = new ProcessorFixture(
            ("reads", (store, _) => Swallow(() =>
            {
                store.Put("k", "v");
                for (var i = 0; i < ProcessorTransaction.OperationLimit; i++) store.Get("k");
            })),
            ("writes", (store, _) => Swallow(() =>
            {
                var large = new byte[1 << 20];
                for (var i = 0; i < 17; i++) store.Put($"large{i}", large);
            })),
            ("ranges", (store, _) => Swallow(() =>
            {
                for (var i = 0; i < 400; i++) store.Put($"k{i}", "v");
                for (var i = 0; i < 400; i++) store.Range(StoreRange.All);
            })),
            ("wraps", (store, _) =>
            {
                try
                {
                    return store.Count(StoreRange.All) + Swallow(() => throw new ProcessorException("first")).ToString() + Loop(store);
                }
                catch (ProcessorException e)
                {
                    throw new InvalidOperationException("wrapped", e);
                }
            }),
            ("answers", (store, _) =>
            {
                store.Put("k", "v");
                return new byte[ProcessorTransaction.ResultLimitBytes + 1];
            }));
        var before = fixture.Digest();

        string[] errors = [.. new[] { "reads", "writes", "ranges", "wraps", "answers" }.Select(name =>
        {
            var result = fixture.Run(name);
            result.Code.ShouldBe(Failed);
            result.Payload.Length.ShouldBe(0);
            return result.Error!;
        })];

        errors[0].ShouldContain("more than 100000 reads and writes");
        errors[1].ShouldContain("more than 16 MiB written");
        errors[2].ShouldContain("more than 100000 reads and writes");
        errors[3].ShouldContain("more than 100000 reads and writes");
        errors[4].ShouldContain("a result over 1 MiB");
        fixture.Failures.ShouldBeEmpty();
        fixture.Digest().ShouldBe(before);
    }

    [Fact]
    public void A_transaction_cannot_be_used_after_its_handler_has_returned()
    {
        ProcessorTransaction? captured = null;
        var value = "mutable"u8.ToArray();
        var answer = "mutable"u8.ToArray();
        var fixture = new ProcessorFixture(("keep", (store, _) =>
        {
            captured = store;
            store.Put("k", value);
            return answer;
        }));

        var result = fixture.Run("keep");
        value[0] = (byte)'X';
        answer[0] = (byte)'X';

        Should.Throw<InvalidOperationException>(() => captured!.Put("k", "later"));
        Should.Throw<InvalidOperationException>(() => captured!.Get("k"));
        fixture.Value("k").ShouldBe("mutable");
        new Bytes(result.Payload).ToString().ShouldBe("mutable");
    }

    [Fact]
    public void Only_the_thread_of_the_handler_can_use_the_transaction()
    {
        Exception? exception = null;
        var fixture = new ProcessorFixture(("share", (store, _) =>
        {
            var other = new Thread(() => exception = Record.Exception(() => store.Put("k", "v")));
            other.Start();
            other.Join();
            return default;
        }));

        fixture.Run("share").Code.ShouldBe(0);

        exception.ShouldBeOfType<InvalidOperationException>();
        fixture.Find("k").ShouldBeNull();
    }

    [Fact]
    public void An_empty_key_is_an_error_in_the_handler()
    {
        var fixture = new ProcessorFixture(("empty", (store, _) =>
        {
            store.Put(default, "v");
            return default;
        }));

        fixture.Run("empty").Code.ShouldBe(Failed);
        fixture.Failures.ShouldHaveSingleItem().Cause.ShouldBeOfType<ArgumentException>();
    }

    [Fact]
    public void The_processor_of_a_command_can_be_read_before_it_is_logged()
    {
        var store = new ProcessorFixture(("known", (_, _) => default)).Store;

        store.Commands.Validate(ProcessFields.Encode("known", default), out var known).ShouldBeNull();
        store.Commands.Validate(ProcessFields.Encode("unknown", default), out var unknown).ShouldBeNull();
        store.Commands.Validate(Command.AddPrefix(new byte[2], CommandKind.Put), out var none).ShouldBeNull();
        (known, unknown, none).ShouldBe(("known", "unknown", null));
        store.Commands.Validate(ProcessFields.Encode("no name", default), out _)!.Code.ShouldBe(3);
    }

    [Fact]
    public void The_processors_of_a_node_are_sorted_by_name() =>
        new ProcessorFixture(("b", Nothing), ("a", Nothing), ("B", Nothing)).Store.Processors.ShouldBe(["B", "a", "b"]);

    [Fact]
    public void The_number_of_processors_is_limited()
    {
        var builder = new QuorumBuilder();
        for (var i = 0; i < ProcessorSet.MaxCount; i++) builder.AddProcessor($"p{i}", Nothing);

        Should.Throw<InvalidOperationException>(() => builder.AddProcessor("one-more", Nothing)).Message.ShouldBe(
            "A node can have at most 256 processors, so 'one-more' was not added. Handle several kinds of commands in one processor.");
        builder.ToProcessors("n1", NullLogger.Instance).Names.Length.ShouldBe(256);
    }

    [Fact]
    public void A_handler_that_sends_a_request_fails_immediately_and_the_next_one_can_run()
    {
        Exception? exception = null;
        var fixture = new ProcessorFixture(("ask", (store, _) =>
        {
            store.Put("k", "v");
            exception = Record.Exception(ProcessorExecution.ThrowIfInHandler);
            ProcessorExecution.ThrowIfInHandler();
            return default;
        }));

        fixture.Run("ask").Code.ShouldBe(Failed);

        exception.ShouldBeOfType<InvalidOperationException>().Message.ShouldContain("A processor cannot send requests");
        fixture.Find("k").ShouldBeNull();
        ProcessorExecution.ThrowIfInHandler();
    }

    [Fact]
    public void A_log_entry_for_a_missing_processor_stops_the_node()
    {
        var fixture = new ProcessorFixture(("known", (_, _) => default));

        var error = Should.Throw<MissingProcessorException>(() => fixture.Run("of-another-build"));

        error.Message.ShouldContain("entry 1 of the log needs the processor 'of-another-build'");
    }

    [Theory]
    [InlineData("")]
    [InlineData("with space")]
    [InlineData("line\nbreak")]
    [InlineData("ümlaut")]
    [InlineData("a-name-that-is-much-too-long-to-stand-in-a-log-line-as-it-is-12345")]
    public void An_invalid_name_is_refused_everywhere(string name)
    {
        ProcessorNames.Validate(name)!.ShouldContain("A processor's name must have 1 to 64");
        Should.Throw<ArgumentException>(() => new QuorumBuilder().AddProcessor(name, (_, _) => default));
        new ProcessorFixture().Run(name).Code.ShouldBe(3);
    }

    [Fact]
    public void A_processor_cannot_be_added_twice()
    {
        var builder = new QuorumBuilder().AddProcessor("a", (_, _) => default);
        Should.Throw<ArgumentException>(() => builder.AddProcessor("a", (_, _) => default))
            .Message.ShouldContain("The processor 'a' was already added");
    }

    [Fact]
    public void A_damaged_command_returns_an_error_instead_of_throwing()
    {
        var fixture = new ProcessorFixture(("a", (_, _) => default));
        byte[][] commands = [[1, 6], [1, 6, 0x0A], [1, 6, 0x0A, 200], [1, 6, 0x12, 1, 1], [1, 6, 0xFF, 0xFF]];

        var results = Array.ConvertAll(commands, bytes => fixture.Apply(bytes));

        // The two commands that are valid messages lack a name.
        results.Select(result => result.Code).ShouldBe([3, 13, 13, 3, 13]);
        results.ShouldAllBe(result => result.Revision == 1);
    }

    [Fact]
    public void A_command_is_encoded_with_protobuf()
    {
        ProcessFields.Encode("ab", "xyz"u8).ToArray()
            .ShouldBe([3, 6, 0x0A, 2, (byte)'a', (byte)'b', 0x12, 3, .. Encoding.UTF8.GetBytes("xyz")]);
        ProcessFields.Read(ProcessFields.Encode("ab", "xyz"u8)[2..], out var fields).ShouldBeNull();
        (fields.Name, new Bytes(fields.Payload)).ShouldBe(("ab", "xyz"));
    }
}
