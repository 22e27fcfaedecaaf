using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Transactions;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Transactions;

public sealed class TxnScriptTests
{
    [Fact]
    public void Doubled_line_ends_do_not_make_a_transaction_that_does_nothing() =>
        Should.Throw<CommandFailedException>(() => Read("\r\r\nput a 1\r\r\n")).Message.ShouldContain("only failure requests");

    [Fact]
    public void The_compare_success_and_failure_sections_are_parsed()
    {
        var txn = Read("""
            value("a") = "x y"
            mod("b") > "3"

            put "c d" "say \"hi\"\n"
            get a --prefix --limit 2

            del a z --prev-kv
            """);

        txn.ShouldBe(new TxnRequest
        {
            Compare =
            {
                new Compare { Key = Utf8("a"), Target = Compare.Types.CompareTarget.Value, Value = Utf8("x y") },
                new Compare
                {
                    Key = Utf8("b"),
                    Target = Compare.Types.CompareTarget.Mod,
                    Result = Compare.Types.CompareResult.Greater,
                    ModRevision = 3,
                },
            },
            Success =
            {
                new RequestOp { RequestPut = new PutRequest { Key = Utf8("c d"), Value = Utf8("say \"hi\"\n") } },
                new RequestOp { RequestRange = new RangeRequest { Key = Utf8("a"), RangeEnd = Utf8("b"), Limit = 2 } },
            },
            Failure =
            {
                new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Utf8("a"), RangeEnd = Utf8("z"), PrevKv = true } },
            },
        });
    }

    [Theory]
    [InlineData("ver(\"k\") = \"1\"", Compare.Types.CompareTarget.Version, Compare.Types.CompareResult.Equal)]
    [InlineData("version(k)!=1", Compare.Types.CompareTarget.Version, Compare.Types.CompareResult.NotEqual)]
    [InlineData("c('k') < 1", Compare.Types.CompareTarget.Create, Compare.Types.CompareResult.Less)]
    [InlineData("create(\"k\")> \"1\"", Compare.Types.CompareTarget.Create, Compare.Types.CompareResult.Greater)]
    [InlineData("m ( k ) = 1", Compare.Types.CompareTarget.Mod, Compare.Types.CompareResult.Equal)]
    [InlineData("val(\"k\") = 1", Compare.Types.CompareTarget.Value, Compare.Types.CompareResult.Equal)]
    [InlineData("lease(\"k\") = \"1\"", Compare.Types.CompareTarget.Lease, Compare.Types.CompareResult.Equal)]
    public void All_targets_and_operators_are_accepted(string line, Enum target, Enum result)
    {
        var compare = Comparison.Parse(line, Keyspace.Default);

        compare.Key.ShouldBe(Utf8("k"));
        compare.Target.ShouldBe(target);
        compare.Result.ShouldBe(result);
        (compare.Version + compare.CreateRevision + compare.ModRevision + compare.Lease + (compare.Value == Utf8("1") ? 1 : 0)).ShouldBe(1);
    }

    [Fact]
    public void Keys_get_the_prefix_of_the_namespace()
    {
        var keys = Keyspace.Named("shop");
        var txn = Read("version(\"a\") = \"0\"\n\nput a b\n\nget a\n", keys);

        txn.Compare[0].Key.ShouldBe(keys.ToStoredKey("a"));
        txn.Success[0].RequestPut.Key.ShouldBe(keys.ToStoredKey("a"));
        txn.Failure[0].RequestRange.Key.ShouldBe(keys.ToStoredKey("a"));
    }

    [Fact]
    public void Missing_parts_at_the_end_are_empty()
    {
        Read("").ShouldBe(new TxnRequest());
        Read("\nput a b").Success.Count.ShouldBe(1);
        Read("mod(\"a\") = \"0\"\n\n\nput a b").Failure.Count.ShouldBe(1);
    }

    [Theory]
    [InlineData("line 1", "TARGET", "foo")]
    [InlineData("line 1", "not a comparison operator", "value(\"a\") ~ \"b\"")]
    [InlineData("line 1", "cannot be compared", "size(\"a\") = \"b\"")]
    [InlineData("line 1", "is not a number", "mod(\"a\") = \"b\"")]
    [InlineData("line 1", "TARGET", "mod(\"a\") =")]
    [InlineData("line 1", "TARGET", "mod(\"a\" = \"1\"")]
    [InlineData("line 1", "TARGET", "mod(\"a\") = \"1\" and more")]
    [InlineData("line 1", "KEY is empty", "mod(\"\") = \"1\"")]
    [InlineData("line 2", "is not a request", "\nincrement a")]
    [InlineData("line 3", "not closed", "\nput a b\nput a \"b")]
    [InlineData("line 2", "not a valid escape", "\nput a \"\\q\"")]
    [InlineData("line 2", "hexadecimal", "\nput a \"\\xff\"")]
    [InlineData("line 2", "needs a VALUE", "\nput a")]
    [InlineData("line 2", "--frob", "\nget a --frob")]
    public void An_error_reports_the_line_and_the_problem(string where, string why, string script)
    {
        var refused = Should.Throw<CommandFailedException>(() => Read(script));

        refused.ExitCode.ShouldBe(2);
        refused.Message.ShouldContain(where + " of the transaction");
        refused.Message.ShouldContain(why);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n\n\n")]
    public void An_error_repeats_only_the_start_of_a_long_line(string before) =>
        Should.Throw<CommandFailedException>(() => Read(before + new string('x', 100_000))).Message.Length.ShouldBeLessThan(2000);

    [Fact]
    public void An_interactive_user_can_retype_an_invalid_line()
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var input = Input("vlue(\"a\") = \"b\"\nvalue(\"a\") = \"b\"\n\nput a c\n\n\n");

        var txn = new TxnScript(input, Keyspace.Default, output).Read();

        txn.Compare.Count.ShouldBe(1);
        txn.Success.Count.ShouldBe(1);
        output.ToString().ShouldBe(
            "compares:\naq: 'vlue' cannot be compared: use value, version, create, mod or lease. Type the line again.\n\n"
            + "success requests (get, put, del):\n\nfailure requests (get, put, del):\n\n");
    }

    private static TxnRequest Read(string script, Keyspace? keys = null)
    {
        using var reader = Input(script);
        return new TxnScript(reader, keys ?? Keyspace.Default, prompts: null).Read();
    }

    private static TextInput Input(string text) => new("the text", new StringReader(text));

    private static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);
}
