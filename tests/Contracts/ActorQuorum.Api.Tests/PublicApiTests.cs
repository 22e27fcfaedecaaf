using System.Reflection;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Api.Tests;

/// <summary>
/// The build compares each library with its <c>PublicAPI.Shipped.txt</c>. These tests compare those lists with the last release, and
/// ensure that the libraries keep nothing only for older applications.
/// </summary>
public sealed class PublicApiTests
{
    private const string ListName = "PublicAPI.Shipped.txt";
    private const string RemovalAdvice = "Remove the old API, and give the upgrade step in the changelog.";

    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly string s_source = Path.Combine(Repository.Root, "src");

    public static TheoryData<string> Libraries =>
    [
        .. Directory.EnumerateFiles(AppContext.BaseDirectory, "ActorQuorum*.dll").Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => !name.EndsWith(".Tests", StringComparison.Ordinal)),
    ];

    [Fact]
    public void The_types_and_members_of_the_last_release_exist() => ReleasedApi.ShouldBeKept(
        ["dotnet"],
        from project in Repository.SourceProjects.Keys
        from line in ReadList(project)
        select $"dotnet {project} {line}");

    /// <summary>The compiler itself marks the constructors of types with required members, to stop older compilers.</summary>
    [Theory]
    [MemberData(nameof(Libraries))]
    public void No_public_type_or_member_is_obsolete(string library) =>
        Assembly.Load(library).ExportedTypes.SelectMany(type => type.GetMembers(Declared).Append(type))
            .Where(member => member.IsDefined(typeof(ObsoleteAttribute), inherit: false))
            .Where(member => !member.IsDefined(typeof(CompilerFeatureRequiredAttribute), inherit: false))
            .Select(member => $"{member.DeclaringType}: {member}").ShouldBeEmpty(RemovalAdvice);

    [Theory]
    [MemberData(nameof(Libraries))]
    public void No_type_is_forwarded(string library) => Assembly.Load(library).GetForwardedTypes().ShouldBeEmpty(RemovalAdvice);

    [Fact]
    public void No_source_folder_is_for_compatibility() =>
        Directory.EnumerateFiles(s_source, "*.cs", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(s_source, file))
            .Where(file => file.Split(Path.DirectorySeparatorChar).Any(folder => folder is "Compatibility" or "Legacy"))
            .ShouldBeEmpty(RemovalAdvice);

    [Fact]
    public void No_line_is_marked_as_removed() =>
        Directory.EnumerateFiles(s_source, "PublicAPI.*.txt", SearchOption.AllDirectories).SelectMany(File.ReadLines)
            .Where(line => line.Contains("*REMOVED*", StringComparison.Ordinal)).ShouldBeEmpty();

    [Fact]
    public void No_API_is_listed_as_unshipped() =>
        Directory.EnumerateFiles(s_source, "PublicAPI.Unshipped.txt", SearchOption.AllDirectories).SelectMany(File.ReadLines)
            .ShouldBe(["#nullable enable"], $"Move the lines to {ListName}.");

    /// <summary>Checks the types even if the analyzer is turned off, or if a library has no list.</summary>
    [Theory]
    [MemberData(nameof(Libraries))]
    public void The_public_types_are_the_listed_ones(string library)
    {
        // The package ActorQuorum.DistributedLock gets its types from the project ActorQuorum.DistributedLock.Slim.
        var listed = ReadList(library == "ActorQuorum.DistributedLock" ? $"{library}.Slim" : library)
            .Where(line => !line.Contains("->", StringComparison.Ordinal))
            .Select(line => line.Split('<')[0]);
        var types = Assembly.Load(library).ExportedTypes.Select(type => type.FullName!.Split('`')[0].Replace('+', '.'));

        types.Distinct().ShouldBe(listed.Distinct(), ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Libraries))]
    public void No_new_public_type_is_in_a_namespace_called_Core(string library) =>
        Assembly.Load(library).ExportedTypes.Select(type => type.FullName!)
            .Except(["ActorQuorum.Core.InvariantViolationException"])
            .ShouldAllBe(name => !name.StartsWith("ActorQuorum.Core.", StringComparison.Ordinal));

    private static IEnumerable<string> ReadList(string project)
    {
        var file = Path.Combine(Repository.SourceProjects.GetValueOrDefault(project, s_source), ListName);
        return File.Exists(file) ? File.ReadLines(file).Where(line => line is not ("" or ['#', ..])) : [];
    }
}
