using System.Reflection;
using PublicApiGenerator;

namespace ActorQuorum.Api.Tests;

/// <summary>
/// Compares the public API of each package with <c>PACKAGE.verified.txt</c>. After an intentional change, replace that file with
/// the new <c>PACKAGE.received.txt</c>.
/// </summary>
[Trait("Issue", "16.1")]
public sealed class PublicApiTests
{
    private const string Main = "ActorQuorum";

    private const string Core = "ActorQuorum.Core";

    private static readonly ApiGeneratorOptions s_options = new()
    {
        IncludeAssemblyAttributes = false,

        // These attributes contain numbers that the compiler chooses.
        ExcludeAttributes = ["System.Runtime.CompilerServices.AsyncIteratorStateMachineAttribute"],
    };

    public static TheoryData<string> Packages =>
    [
        .. Directory.EnumerateFiles(AppContext.BaseDirectory, $"{Main}*.dll").Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => name != Core && !name.EndsWith(".Tests", StringComparison.Ordinal)),
    ];

    [Theory]
    [MemberData(nameof(Packages))]
    public Task The_public_API_has_not_changed(string package)
    {
        string[] assemblies = package == Main ? [Core, Main] : [package];
        var api = string.Join('\n', assemblies.Select(name => Assembly.Load(name).GeneratePublicApi(s_options)));
        return Verify(api).UseFileName(package);
    }

    [Theory]
    [InlineData(Core)]
    [MemberData(nameof(Packages))]
    public void No_public_type_is_in_a_namespace_called_Core(string assembly) =>
        Assembly.Load(assembly).ExportedTypes.ShouldAllBe(type => !type.Namespace!.StartsWith(Core, StringComparison.Ordinal));
}
