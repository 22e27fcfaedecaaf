using System.Reflection;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;
using LongLivedMarshalByRefObject = Xunit.LongLivedMarshalByRefObject;

[assembly: TestFramework("ActorQuorum.DefaultSuite.Tests.CombinedTestFramework", "ActorQuorum.DefaultSuite.Tests")]

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Makes xUnit discover the tests of several assemblies as if they belonged to this one, so that they run in one process. The test runner
/// would start a process for each assembly, and each process would JIT-compile the node, Akka.NET and xUnit again.
/// </summary>
public sealed class CombinedTestFramework(IMessageSink messageSink) : XunitTestFramework(messageSink)
{
    protected override ITestFrameworkDiscoverer CreateDiscoverer(IAssemblyInfo assemblyInfo) =>
        base.CreateDiscoverer(new CombinedAssembly(assemblyInfo));

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new CombinedExecutor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    /// <summary>The runner passes the discovered tests back by name, so the executor must find their types too.</summary>
    private sealed class CombinedExecutor : XunitTestFrameworkExecutor
    {
        public CombinedExecutor(AssemblyName assemblyName, ISourceInformationProvider sources, IMessageSink diagnostics)
            : base(assemblyName, sources, diagnostics) => AssemblyInfo = new CombinedAssembly(AssemblyInfo);

        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using var runner =
                new OrderedAssemblyRunner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    /// <summary>Has the name and the attributes of the host assembly, and the types of the assemblies that Projects.props lists.</summary>
    private sealed class CombinedAssembly(IAssemblyInfo host) : LongLivedMarshalByRefObject, IReflectionAssemblyInfo
    {
        private readonly IAssemblyInfo[] _parts =
        [
            .. typeof(CombinedAssembly).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
                .Single(metadata => metadata.Key == "TestAssemblies").Value!.Split(' ').Select(name => Reflector.Wrap(Assembly.Load(name))),
        ];

        /// <summary>xUnit derives the ID of a test from this assembly's name, and drops results with an unknown ID.</summary>
        public Assembly Assembly => typeof(CombinedAssembly).Assembly;

        public string AssemblyPath => host.AssemblyPath;

        public string Name => host.Name;

        public IEnumerable<IAttributeInfo> GetCustomAttributes(string assemblyQualifiedAttributeTypeName) =>
            host.GetCustomAttributes(assemblyQualifiedAttributeTypeName);

        public ITypeInfo? GetType(string typeName) =>
            _parts.Select(part => part.GetType(typeName)).FirstOrDefault(type => type is not null);

        public IEnumerable<ITypeInfo> GetTypes(bool includePrivateTypes) => _parts.SelectMany(part => part.GetTypes(includePrivateTypes));
    }
}
