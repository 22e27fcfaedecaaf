using System.Diagnostics;
using System.Reflection;
using System.Text.RegularExpressions;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;

namespace ActorQuorum.Docs.Tests;

/// <summary>Turns an example into the main function of a simulated program. The compiled example calls the public members.</summary>
/// <remarks>
/// The example is changed only as the testing guides tell every reader to: it uses the program's clock, and lets the program create a plain
/// actor system. Each substitution keeps the number of lines, so that a failure names the line of the page.
/// </remarks>
public static class ExampleProgram
{
    private const string Self = "ActorQuorum.Docs.Tests.ExampleProgram";

    private static readonly AsyncLocal<(ProgramContext Program, ExampleListeners Listeners)> s_current = new();

    private static readonly (string Pattern, string Replacement)[] s_substitutions =
    [
        (@"TimeProvider\.System", $"{Self}.Context.Time"),
        (@"ActorSystem\.Create\(""\w+"", BootstrapSetup\.Create\(\)\.WithConfig\((\w+)\)\.And\((.+)\)\);",
            $"{Self}.Context.CreateActorSystem($1, $2);"),
        (@"ActorSystem\.Create\(""\w+""\)", $"{Self}.Context.CreateActorSystem()"),

        // This changes no behaviour, and only lets the test clean up.
        (@"ActivitySource\.AddActivityListener\(", $"{Self}.AddActivityListener("),
    ];

    public static ProgramContext Context => s_current.Value.Program;

    public static void AddActivityListener(ActivityListener listener)
    {
        s_current.Value.Listeners.Add(listener);
        ActivitySource.AddActivityListener(listener);
    }

    internal static Func<Task> Compile(ManualExample example)
    {
        var firstLine = int.Parse(example.Place.Split(':')[1], null) + 1;
        var code = $"#line {firstLine} \"{example.Page}\"\n{Substitute(example.Block.Text)}";
        var assembly = ExampleDrivers.Find(example) is { } driver
            ? ExampleTest.Compile($"#line 1 \"the driver of {example.Place}\"\n{Substitute(driver)}", code)
            : ExampleTest.Compile(code);

        // Akka loads an event adapter by the name of its assembly, which has no file.
        AppDomain.CurrentDomain.AssemblyResolve +=
            (_, wanted) => new AssemblyName(wanted.Name).Name == assembly.GetName().Name ? assembly : null;

        assembly.EntryPoint.ShouldNotBeNull($"{example.Place} is not a program, so it needs an entry in {nameof(ExampleDrivers)}");
        var main = SimulatedApplication.FindMain(assembly);
        return () => SimulatedApplication.Invoke(main, []);
    }

    internal static SimulatedProgram Start(SimulatedCluster cluster, string name, Func<Task> main, ExampleListeners listeners) =>
        cluster.StartProgram(name, program => new SimulatedApplication(program, replaceServices: null).StartAsync(() =>
        {
            s_current.Value = (program, listeners);
            return main();
        }));

    private static string Substitute(string code) => s_substitutions.Aggregate(code, (text, substitution) => Regex.Replace(
        text,
        substitution.Pattern,
        match => match.Result(substitution.Replacement) + new string('\n', match.Value.Count(character => character == '\n'))));
}
