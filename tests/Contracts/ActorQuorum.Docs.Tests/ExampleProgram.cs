using System.Diagnostics;
using System.Reflection;
using System.Text.RegularExpressions;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Docs.Tests;

/// <summary>Turns an example into the main function of a simulated program. The compiled example calls the public members.</summary>
/// <remarks>
/// The example is changed only as the testing guides tell every reader to: it uses the program's clock, starts its host with
/// <c>StartHostAsync</c> and without the web server, and lets the program create a plain actor system. Each substitution keeps the number
/// of lines, so that a failure names the line of the page.
/// </remarks>
public static class ExampleProgram
{
    private const string Self = "ActorQuorum.Docs.Tests.ExampleProgram";

    private static readonly AsyncLocal<(ProgramContext Program, ExampleListeners Listeners)> s_current = new();

    private static readonly (string Pattern, string Replacement)[] s_substitutions =
    [
        (@"TimeProvider\.System", $"{Self}.Context.Time"),

        // The original stays as a comment, because it selects the implicit usings.
        (@"var builder = (Host\.CreateApplicationBuilder|WebApplication\.CreateBuilder)\(args\);",
            $"await {Self}.StartHostAsync(builder => {{ /* $1 */"),
        (@"await builder\.Build\(\)\.RunAsync\(\);|(?s)var app = builder\.Build\(\);.*app\.Run\([^)]*\);", "});"),
        (@"using var host = builder\.Build\(\);\s+await host\.StartAsync\(\);", $"}}); var host = {Self}.Context;"),
        (@"await host\.StopAsync\(\);", $"await {Self}.StopHostAsync();"),
        (@"ActorSystem\.Create\(""\w+"", BootstrapSetup\.Create\(\)\.WithConfig\((\w+)\)\.And\((.+)\)\);",
            $"{Self}.Context.CreateActorSystem($1, $2);"),

        // This changes no behaviour, and only lets the test clean up.
        (@"ActivitySource\.AddActivityListener\(", $"{Self}.AddActivityListener("),
    ];

    public static ProgramContext Context => s_current.Value.Program;

    public static Task StartHostAsync(Action<HostApplicationBuilder> register) => Context.StartHostAsync(register);

    /// <summary>The task never completes, because a simulated program ends when its host has stopped.</summary>
    public static Task StopHostAsync()
    {
        Context.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        return new TaskCompletionSource().Task;
    }

    public static void AddActivityListener(ActivityListener listener)
    {
        s_current.Value.Listeners.Add(listener);
        ActivitySource.AddActivityListener(listener);
    }

    internal static Func<string[], Task> Compile(ManualExample example)
    {
        var firstLine = int.Parse(example.Place.Split(':')[1], null) + 1;
        var code = $"#line {firstLine} \"{example.Page}\"\n{Substitute(example.Block.Text)}";
        var assembly = ExampleDrivers.Find(example) is { } driver
            ? ExampleTest.Compile($"#line 1 \"the driver of {example.Place}\"\n{Substitute(driver)}", code)
            : ExampleTest.Compile(code);

        // Akka loads an event adapter by the name of its assembly, which has no file.
        AppDomain.CurrentDomain.AssemblyResolve +=
            (_, wanted) => new AssemblyName(wanted.Name).Name == assembly.GetName().Name ? assembly : null;

        // The entry point only blocks on this method, which holds the top-level statements.
        var main = assembly.EntryPoint?.DeclaringType!.GetMethod("<Main>$", BindingFlags.Static | BindingFlags.NonPublic);
        return main.ShouldNotBeNull($"{example.Place} is not a program, so it needs an entry in {nameof(ExampleDrivers)}")
            .CreateDelegate<Func<string[], Task>>();
    }

    internal static async Task RunAsync(Func<string[], Task> main, ProgramContext program, ExampleListeners listeners)
    {
        s_current.Value = (program, listeners);
        await main([]);
    }

    private static string Substitute(string code) => s_substitutions.Aggregate(code, (text, substitution) => Regex.Replace(
        text,
        substitution.Pattern,
        match => match.Result(substitution.Replacement) + new string('\n', match.Value.Count(character => character == '\n'))));
}
