using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.Loader;

namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// The assemblies that contain a bug, and the <see cref="ActiveBug"/> that turns it on. Most bugs share one build, because compiling takes
/// longer than finding a bug. A bug that changes more than the bodies of members gets its own.
/// </summary>
internal sealed record MutantBuild(AssemblyLoadContext Context, int Number)
{
    private static readonly Lazy<List<Mutant>> SharedBugs = new(() => [.. FindKnownBugs().Where(CanShare)]);
    private static readonly Lazy<MutantLoadContext> SharedContext = new(CompileShared);

    public static MutantBuild For(Mutant mutant)
    {
        if (mutant.Edits.IsEmpty) return new(SharedContext.Value, Number: 0);
        var number = SharedBugs.Value.IndexOf(mutant) + 1;
        if (number > 0) return new(SharedContext.Value, number);
        return new(new MutantLoadContext([ProjectCompiler.ForProject(mutant.Project).Compile(Apply(mutant))]), Number: 0);
    }

    public static IEnumerable<Mutant> FindKnownBugs()
    {
        const BindingFlags PrivateStatic = BindingFlags.NonPublic | BindingFlags.Static;
        return typeof(KnownBugs).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(KnownBugs))).SelectMany(type =>
            (ImmutableArray<Mutant>)(type.GetProperty("Bugs", PrivateStatic)?.GetValue(null)
                ?? type.GetField("All", PrivateStatic)!.GetValue(null)!));
    }

    private static bool CanShare(Mutant mutant)
    {
        try
        {
            var compiler = ProjectCompiler.ForProject(mutant.Project);
            return Apply(mutant).All(file => SwitchedSource.CanMerge(compiler.Read(file.Path), file.Text));
        }
        catch (ShouldAssertException)
        {
            // An outdated edit fails only its own test, when that builds the bug alone.
            return false;
        }
    }

    public static IEnumerable<(string Path, string Text)> Apply(Mutant mutant) => mutant.Edits.GroupBy(edit => edit.File).Select(file =>
        (file.Key, file.Aggregate(ProjectCompiler.ForProject(mutant.Project).Read(file.Key), (text, edit) => edit.ApplyTo(text))));

    private static MutantLoadContext CompileShared() => new(
    [
        .. SharedBugs.Value.Index().GroupBy(bug => bug.Item.Project).Select(project =>
        {
            var compiler = ProjectCompiler.ForProject(project.Key);
            var files = project.SelectMany(bug => Apply(bug.Item).Select(file => (file.Path, Version: (bug.Index + 1, file.Text))))
                .GroupBy(file => file.Path, file => file.Version);
            return compiler.Compile(files.Select(file => (file.Key, SwitchedSource.Merge(compiler.Read(file.Key), file))));
        }),
    ]);
}
