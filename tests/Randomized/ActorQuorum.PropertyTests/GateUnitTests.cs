using System.Reflection;
using Xunit.Sdk;

namespace ActorQuorum.PropertyTests;

/// <summary>The xunit tests of other projects that the coverage gate and the mutation run execute too.</summary>
/// <remarks>
/// <c>[Trait("Kind", "search")]</c> marks a comparison with a model on random inputs. <c>[Trait("Kind", "gate")]</c> marks an ordinary
/// unit test that should count in the coverage gate. Put either on a class or a method in one of the assemblies below.
/// The class needs a constructor without parameters, and may be <see cref="IDisposable"/>. Fixtures are not supported.
/// </remarks>
internal static class GateUnitTests
{
    public const string Kind = "models";

    public static IEnumerable<SeededRun> Standard =>
        from method in Find("search").Union(Find("gate"))
        from row in GetRows(method)
        select Create(method, row, $"test {method.Name}");

    private static IEnumerable<MethodInfo> Find(string trait) =>
        from assembly in (string[])["Core.Tests", "Tests", "Fuzz.Tests", "AkkaHosting.Tests"]
        from type in Assembly.Load($"ActorQuorum.{assembly}").GetExportedTypes()
        from method in type.GetMethods()
        where method.IsDefined(typeof(FactAttribute)) && method.CustomAttributes.Concat(type.CustomAttributes)
            .Any(attribute => attribute.ConstructorArguments is [{ Value: "Kind" }, { Value: string value }] && value == trait)
        select method;

    /// <summary>Returns one row of each test that takes a seed.</summary>
    public static IEnumerable<SeededRun> ForSeed(ulong seed)
    {
        foreach (var method in Find("search"))
        {
            var at = Array.FindIndex(method.GetParameters(), parameter => parameter.Name is "seed" or "firstSeed");
            if (at < 0) continue;
            var rows = GetRows(method).ToList();
            var row = rows[(int)(seed % (ulong)rows.Count)];
            row[at] = seed;
            yield return Create(method, row, $"{Kind} {seed}");
        }
    }

    private static IEnumerable<object?[]> GetRows(MethodInfo method) =>
        from row in method.GetCustomAttributes<DataAttribute>().SelectMany(data => data.GetData(method)).DefaultIfEmpty([])
        select row.Concat(method.GetParameters().Skip(row.Length).Select(parameter => parameter.DefaultValue)).ToArray();

    // A name must fit on one line, because mutation testing sends it to a worker process as a line of input.
    private static SeededRun Create(MethodInfo method, object?[] row, string replay) => new(
        Kind, $"{method.DeclaringType!.Name}.{method.Name}({string.Join(", ", row).ReplaceLineEndings("\\n")})", method.Name, replay,
        () => Invoke(method, row));

    private static void Invoke(MethodInfo method, object?[] row)
    {
        var arguments = method.GetParameters().Zip(row, (parameter, value) => Convert.ChangeType(value, parameter.ParameterType, null));
        var test = Activator.CreateInstance(method.DeclaringType!);
        using var disposable = test as IDisposable;
        (method.Invoke(test, BindingFlags.DoNotWrapExceptions, null, [.. arguments], null) as Task)?.GetAwaiter().GetResult();
    }
}
