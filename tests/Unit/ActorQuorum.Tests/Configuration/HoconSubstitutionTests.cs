using static ActorQuorum.Tests.Configuration.HoconComparison;

namespace ActorQuorum.Tests.Configuration;

public sealed class HoconSubstitutionTests
{
    [Fact]
    public void An_undefined_substitution_is_an_error_with_its_line()
    {
        var error = Fails("a = 1\nb = [\n  ${a.c.d}\n]");
        error.Message.ShouldStartWith("test.conf:3: ${a.c.d} is not defined");
        error.Message.ShouldContain("write ${?a.c.d} if it is optional");
    }

    [Fact]
    public void A_missing_value_comes_from_the_environment() =>
        ShouldBe(
            Read(
                "a = ${HOST}\":1\", b = ${?EMPTY}, HERE = 2, c = ${HERE}, NUL = null, d = ${NUL}",
                ("HOST", "h"), ("EMPTY", ""), ("HERE", "no"), ("NUL", "no")),
            """{"a":"h:1","b":"","HERE":2,"c":2,"NUL":null,"d":null}""");

    [Fact]
    public void The_environment_of_the_process_is_read()
    {
        var (name, value) = ("ACTORQUORUM_" + Guid.NewGuid().ToString("N"), Guid.NewGuid().ToString());
        Environment.SetEnvironmentVariable(name, value);
        try
        {
            using var files = ScratchFolder.InTemp();
            ToJson(ReadFile(files.Write("x.conf", $"a = ${{{name}}}")))!["a"]!.GetValue<string>().ShouldBe(value);
        }
        finally
        {
            Environment.SetEnvironmentVariable(name, null);
        }

        static ActorQuorum.Configuration.Hocon.HoconObject ReadFile(string path) =>
            ActorQuorum.Configuration.Hocon.HoconReader.ReadFile(path);
    }

    [Fact]
    public void Appending_to_a_value_that_is_not_an_array_is_an_error() =>
        Fails("a = 1\na += 2").Message.ShouldStartWith("test.conf:2: strings, arrays and objects");

    [Theory]
    [InlineData("\na = ${a}", "test.conf:2: substitution cycle: ${a} (test.conf:2)")]
    [InlineData("a = ${b}\nb = ${a}", "substitution cycle: ${b} (test.conf:1) → ${a} (test.conf:2); give one of them a value of its own")]
    [InlineData(
        "a = ${b}x\nb = ${c.d}\nc { d = ${a} }",
        "substitution cycle: ${b} (test.conf:1) → ${c.d} (test.conf:2) → ${a} (test.conf:3)")]
    [InlineData("a = { b = ${a} }", "substitution cycle: ${a} refers to a value that contains it")]
    [InlineData("a = [ ${a} ]", "substitution cycle: ${a} refers to a value that contains it")]
    [InlineData("a { x = ${b} }\nb { y = ${a} }", "refers to a value that contains it")]
    [InlineData("a = ${a.b}\na.b = ${a.b.c}", "substitution cycle")]
    public void A_cycle_is_an_error_that_lists_its_steps(string text, string problem) => Fails(text).Message.ShouldContain(problem);

    [Fact]
    [Trait("Length", "medium")]
    public void A_long_chain_is_an_error_instead_of_a_stack_overflow()
    {
        var chain = string.Join('\n', Enumerable.Range(0, 50_000).Select(i => $"a{i} = ${{a{i + 1}}}"));
        Fails(chain).Message.ShouldContain("a chain of substitutions has more than 512 steps");
        var nested = string.Join('\n', Enumerable.Range(0, 20_000).Select(i => $"a{i} = {{ x = ${{a{i + 1}}} }}"));
        Fails(nested).Message.ShouldContain("a chain of substitutions has more than 512 steps");
    }

    [Fact]
    public void The_number_of_successive_appends_is_limited() =>
        Fails(string.Join('\n', Enumerable.Repeat("a += 1", 5000)))
            .Message.ShouldContain("a chain of substitutions has more than 512 steps");

    [Theory]
    [Trait("Length", "long")]
    [InlineData("a text of some length", "${a#}${a#}", "concatenated strings exceed")]
    [InlineData("[x]", "[${a#}, ${a#}]", "takes more than 1000000 steps")]
    public void Exponential_substitutions_are_an_error(string first, string next, string problem)
    {
        var text = $"a0 = {first}\n" + string.Join(
            '\n', Enumerable.Range(0, 60).Select(i => $"a{i + 1} = {next.Replace("#", $"{i}", StringComparison.Ordinal)}"));
        Fails(text).Message.ShouldContain(problem);
    }
}
